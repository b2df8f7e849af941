/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Serves backups to the QEMUs of their guests, and repairs that path. One mount and one cache serve all guests. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/restore/disk_view.h"
#include "postinstall/restore/mount.h"

/* Set `backup`, and `stage` with rf_backup_stage; the rest starts as zeroes. */
struct rf_live_source {
    struct rf_backup *backup;
    char *stage;
    struct rf_repository_mount mount;
    rf_reader *reader;
};

/* Set `snapshot`, which is taken over; the rest starts as zeroes. */
struct rf_live_export {
    char *snapshot;
    struct rf_stored stored;
    _Atomic bool *lost; /* for each segment, whether a reachable repository has failed to deliver it */
    rf_disk_view *views[RF_GUEST_DISKS_MAX];
    struct rf_child servers[RF_GUEST_DISKS_MAX];
    bool suspect; /* a read of `segment` has failed, and the cause is not gone */
    size_t segment;
};

/* Creates the export's sockets, or those whose server has ended. Needs the repository only if the node has no copy of
 * the manifest. */
int rf_live_export_serve(struct rf_live_source *source, struct rf_live_export *export, rf_error **err);

/* Mounts the repository unless it is mounted. */
int rf_live_source_mount(struct rf_live_source *source, rf_error **err);

/* Follows up on failed reads. Fails while the repository does not deliver; a lost segment only sets `lost`. */
int rf_live_export_check(struct rf_live_source *source, struct rf_live_export *export, rf_error **err);

/* Close every export before the source. */
void rf_live_export_close(struct rf_live_export *export);
void rf_live_source_close(struct rf_live_source *source);
