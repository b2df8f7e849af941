/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The persistent dirty bitmaps in a guest's disk that record its changes since a backup, or since the point that its
 * standby has. libvirt keeps no checkpoint for them, because checkpoints would get in the way of moving and undefining
 * the guest.
 */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/libvirt/libvirt.h"

#define RF_BITMAP_PREFIX "richtfest-"
/* Within the former, so that a release without replication drops these too before it changes a disk. */
#define RF_BITMAP_COPY_PREFIX RF_BITMAP_PREFIX "copy-"

enum rf_bitmap_use { RF_BITMAP_BACKUP = 1, RF_BITMAP_COPY = 2 };

/* Our bitmaps in `disk`, the domain's qcow2 image: an object of name → whether it has recorded every write. The
 * caller owns it. */
json_t *rf_bitmaps_list(rf_runner *runner, virDomainPtr domain, const char *disk, rf_error **err);

/* Removes those for `uses`, a set of rf_bitmap_use, except `keep`, which may be NULL. */
int rf_bitmaps_remove(rf_runner *runner, virDomainPtr domain, const char *disk, unsigned uses, const char *keep,
                      rf_error **err);

/* Removes all of ours from a disk of the guest `name`, so the next backup and replication read the whole disk. */
int rf_bitmaps_remove_all(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, rf_error **err);

/* The same for an image that no domain has. */
int rf_bitmaps_remove_stored(rf_runner *runner, const char *image, rf_error **err);
