/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns a guest's backup into a new disk image. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/backup/manifest.h"

struct rf_download {
    const char *snapshot;
    const char *stage; /* gets the backup's `files` */
    enum rf_restore_mode mode;
    uint64_t spare;        /* bytes that must stay free in the pool */
    const json_t *skipped; /* optional: an array with a string for each disk that is not wanted */
    const char *directory; /* optional: gets the images under an export's names, and nothing is resumed or recorded */
};

/* Writes and flushes a qcow2 file for each disk (rf_partial_image). Returns the number of disks. Fails before anything
 * is written if the backup does not fit the guest or the pool. A complete download resumes an interrupted one. For a
 * live restore, the images only refer to the backup (see live.h). */
int rf_backup_download(struct rf_backup *backup, const struct rf_node_guest *guest, const struct rf_download *request,
                       rf_error **err);

/* Fails if the backup has more disks than the guest's profile. */
int rf_backup_check_disks(const struct rf_node_guest *guest, const rf_manifest *manifest, rf_error **err);
