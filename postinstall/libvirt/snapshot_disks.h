/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Snapshots whose disks were detached, removed or replaced since. libvirt reverts them in part, and deletes none. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

/* The path of an image that the snapshot was taken of, and that is gone or no longer has it. The caller frees it. NULL
 * if there is none, or if that is unknown. */
char *rf_snapshot_lacking_disk(virDomainSnapshotPtr snapshot);

/* Whether the domain runs with all disks of the snapshot, but a drive that holds no part of it, such as the seed or a
 * CD, was removed or has another medium. libvirt refuses to delete that snapshot, too. */
bool rf_snapshot_only_drives_changed(virDomainPtr domain, virDomainSnapshotPtr snapshot);

/* Attaches those images of snapshot `name` that were detached since, so that the next snapshot includes them. */
int rf_snapshot_attach_disks(virDomainPtr domain, const char *name, rf_error **err);

/* Fails if one of those images is a disk of another domain now, whose writes a revert would undo. */
int rf_snapshot_refuse_given_away(virDomainPtr domain, const char *name, rf_error **err);

/* Deletes such a snapshot from the domain's remaining images, and then libvirt's record of it. */
int rf_snapshot_delete_remains(virDomainPtr domain, virDomainSnapshotPtr snapshot, rf_error **err);

/* Fail if QEMU would take the snapshot's name, or that of a new one, for another snapshot in one of the images. */
int rf_snapshot_check_unambiguous(virDomainSnapshotPtr snapshot, rf_error **err);
int rf_snapshot_check_new_name(virDomainPtr domain, const char *name, rf_error **err);

/* The snapshots in these qcow2 files that are not expendable, whether or not libvirt knows them, as a list for a
 * message; NULL if there are none. `images` ends with NULL. The caller frees the result. */
char *rf_snapshot_names_in(const char *const *images);
