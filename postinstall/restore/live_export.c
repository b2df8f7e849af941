/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/live_export.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/backup/series.h"
#include "postinstall/model/restoring.h"

#include <errno.h>

enum {
    READ_SECONDS = 20, /* the guest must pause before its own disk timeout, commonly 30 s */
    CHECK_SECONDS = 10,
};

/* The credentials are read again, because new ones may be the remedy. */
static int remount(struct rf_live_source *source, rf_error **err)
{
    rf_repository_unmount(&source->mount);
    rf_backup_close(source->backup);
    if (rf_backup_prepare(source->backup, err) < 0)
        return -1;
    return rf_repository_mount(source->backup->restic, source->stage, &source->mount, err);
}

static bool mounted(struct rf_live_source *source)
{
    return source->mount.path && !rf_child_wait(&source->mount.child, 0);
}

int rf_live_source_mount(struct rf_live_source *source, rf_error **err)
{
    return mounted(source) ? 0 : remount(source, err);
}

/* The backup has another id in a copy of the repository, so the reader finds it through a link. */
static int link_snapshot(const struct rf_live_source *source, const struct rf_live_export *export, const char *id,
                         rf_error **err)
{
    rf_autofree char *target = rf_repository_path(source->stage, id);
    unlink(export->stored.directory);
    if (symlink(target, export->stored.directory) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", export->stored.directory);
    return 0;
}

static int reconnect(struct rf_live_source *source, const struct rf_live_export *export, rf_error **err)
{
    if (remount(source, err) < 0)
        return -1;
    if (rf_exists(export->stored.directory))
        return 0;
    rf_autojson json_t *snapshots = rf_restic_snapshots(source->backup->restic, false, err);
    const char *id = rf_json_string(rf_snapshot_find(snapshots, export->snapshot), "id");
    if (snapshots && !id)
        return rf_fail(err, RF_FAILED, "the repository no longer has backup %.8s", export->snapshot);
    return id ? link_snapshot(source, export, id, err) : -1;
}

static int load_manifest(struct rf_live_source *source, struct rf_live_export *export, rf_error **err)
{
    export->stored.directory = export->stored.directory ?: rf_format("%s/%s", source->stage, export->snapshot);
    rf_autofree char *copy = rf_live_manifest_path(source->backup->model, export->snapshot);
    rf_autofree char *original = rf_format("%s/" RF_MANIFEST_NAME, export->stored.directory);
    if (link_snapshot(source, export, export->snapshot, err) < 0)
        return -1;
    if (!rf_exists(copy) &&
        (reconnect(source, export, err) < 0 || rf_copy_file(original, copy, 0600, NULL, NULL, err) < 0))
        return -1;
    export->stored.manifest = rf_manifest_load(copy, err);
    if (!export->stored.manifest)
        return -1;
    export->lost = rf_alloc(export->stored.manifest->count * sizeof(*export->lost));
    return 0;
}

static int serve_disk(struct rf_live_source *source, struct rf_live_export *export, size_t disk, rf_error **err)
{
    struct rf_child *server = &export->servers[disk];
    if (server->pid && !rf_child_wait(server, 0))
        return 0;
    rf_autofree char *directory = rf_format("%s.%zu", export->stored.directory, disk);
    rf_autofree char *image = rf_format("%s/" RF_DISK_VIEW_NAME, directory);
    rf_autofree char *socket = rf_restoring_socket(export->snapshot, disk);
    const struct rf_disk_source from = {source->reader, &export->stored, disk, READ_SECONDS, export->lost};
    const char *const *arguments = RF_ARGV("--persistent", "--shared=0", "--read-only", "--format=raw", image);
    rf_child_close(server);
    export->views[disk] = export->views[disk] ?: rf_disk_view_mount(directory, from, err);
    if (!export->views[disk] || rf_nbd_serve(socket, arguments, NULL, server, err) < 0)
        return -1;
    return rf_backup_give_to_qemu(socket, err);
}

int rf_live_export_serve(struct rf_live_source *source, struct rf_live_export *export, rf_error **err)
{
    source->reader = source->reader ?: rf_reader_new();
    if (!export->stored.manifest && load_manifest(source, export, err) < 0)
        return -1;
    for (size_t disk = 0; disk < export->stored.manifest->disks_count; disk++)
        if (serve_disk(source, export, disk, err) < 0)
            return -1;
    return 0;
}

static enum rf_read read_suspect(const struct rf_live_source *source, const struct rf_live_export *export)
{
    rf_autofree char *bytes = rf_alloc(RF_SEGMENT_BYTES);
    const struct rf_segment_part whole = {export->segment, 0,
                                          rf_manifest_length(export->stored.manifest, export->segment)};
    return rf_reader_read(source->reader, &export->stored, whole, bytes, rf_now() + CHECK_SECONDS);
}

/* restic retries an unreachable server for minutes, and afterwards refuses that pack for an hour. So only a prompt
 * failure on a new mount proves a loss. */
int rf_live_export_check(struct rf_live_source *source, struct rf_live_export *export, rf_error **err)
{
    for (size_t disk = 0; !export->suspect && disk < export->stored.manifest->disks_count; disk++)
        export->suspect = rf_disk_view_failed(export->views[disk], &export->segment) && !export->lost[export->segment];
    enum rf_read result = export->suspect ? read_suspect(source, export) : RF_READ_OK;
    if (result == RF_READ_FAILED || (result == RF_READ_LATE && rf_restic_struggles(&source->mount.child))) {
        if (reconnect(source, export, err) < 0)
            return -1;
        result = read_suspect(source, export);
    }
    if (result == RF_READ_LATE)
        return rf_fail(err, RF_FAILED, "the repository does not answer");
    if (result == RF_READ_FAILED && rf_child_wait(&source->mount.child, 1000))
        return rf_restic_explain(source->backup->restic, &source->mount.child, err);
    if (result == RF_READ_FAILED)
        export->lost[export->segment] = true;
    export->suspect = false;
    return 0;
}

void rf_live_export_close(struct rf_live_export *export)
{
    for (size_t disk = 0; disk < RF_GUEST_DISKS_MAX; disk++) {
        rf_autofree char *socket = rf_restoring_socket(export->snapshot, disk);
        unlink(socket);
        rf_child_close(&export->servers[disk]);
        rf_disk_view_free(export->views[disk]);
    }
    rf_stored_clear(&export->stored);
    free(export->lost);
    free(export->snapshot);
}

void rf_live_source_close(struct rf_live_source *source)
{
    rf_repository_unmount(&source->mount);
    rf_reader_free(RF_STEAL(source->reader));
    rf_backup_stage_remove(&source->stage);
}
