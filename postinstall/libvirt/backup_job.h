/* SPDX-License-Identifier: GPL-3.0-or-later */
/* libvirt's pull-mode backup: QEMU exports a running guest's disks over NBD as they were at one moment. */
#pragma once

#include "postinstall/libvirt/bitmap.h"
#include "profiles/schema/profile.h"

#define RF_BACKUP_EXPORT_BITMAP "changed"
#define RF_BACKUP_SOCKETS "/run/richtfest-backup" /* QEMU's user cannot enter RF_RUN_DIR */

struct rf_backup_export {
    struct rf_backup_disk {
        char *target;  /* such as "vda"; also the name of its NBD export */
        char *scratch; /* takes the old contents of the blocks that the guest overwrites meanwhile */
    } disks[RF_GUEST_DISKS_MAX];
    size_t count;
    const char *socket; /* QEMU creates it */
    const char *since;  /* the bitmap to export as RF_BACKUP_EXPORT_BITMAP, or NULL */
    const char *bitmap; /* the new bitmap, which records from that moment on */
};

/* Starts the export, which outlives this process. */
int rf_backup_job_begin(rf_libvirt *libvirt, const char *name, const struct rf_backup_export *export, rf_error **err);

/* Ends the export whose socket's path contains `socket`, also that of a killed process. Succeeds if there is none. */
int rf_backup_job_end(rf_libvirt *libvirt, const char *name, const char *socket, rf_error **err);

/* Ends the export that a killed backup or transfer has left, because it would block a snapshot, rollback, resize or
 * migration. The caller holds the claim of such an operation, so no export is in use. */
void rf_backup_job_end_orphan(virDomainPtr domain);

/* rf_bitmaps_list, and rf_bitmaps_remove for the backups' or replication's bitmaps, for a domain by name. */
json_t *rf_backup_bitmaps(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, rf_error **err);
int rf_backup_bitmaps_keep(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, const char *keep,
                           rf_error **err);
int rf_copy_bitmaps_keep(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, const char *keep,
                         rf_error **err);

/* The same, if possible. QEMU neither reverts a disk that has a bitmap to a snapshot, nor resizes one whose bitmap a
 * crash has spoilt. */
void rf_bitmaps_drop(virDomainPtr domain, const char *disk);
