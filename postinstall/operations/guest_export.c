/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/guest_export.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/source.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/clone.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/storage/export_pause.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/replica.h"
#include "postinstall/operations/export_set.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

enum { CONVERT_SECONDS = 24 * 3600, WATCH_MS = 250 };

/* The disks of one export. Clones have no name: however this ends, nothing is left of them. */
struct export
{
    size_t count;
    struct exported {
        const char *format;
        char *from, *new, *target;
        int clone;
    } * disks;
    struct rf_backup_source source;
};

static void export_clear(struct export *export)
{
    for (size_t i = 0; i < export->count; i++) {
        free(export->disks[i].from);
        free(export->disks[i].target);
        rf_guard_temporary(&export->disks[i].new);
        rf_guard_fd(&export->disks[i].clone);
    }
    free(export->disks);
    rf_backup_source_close(&export->source);
}

static int clone_running(const rf_node_model *model, const char *name, const json_t *disks, struct export *export,
                         rf_error **err)
{
    rf_autofree int *clones = rf_alloc(export->count * sizeof(*clones));
    memset(clones, -1, export->count * sizeof(*clones));
    const int result = rf_export_clone(model, name, disks, clones, err);
    for (size_t i = 0; i < export->count; i++) {
        export->disks[i].clone = clones[i];
        free(export->disks[i].from);
        export->disks[i].from = rf_format("/proc/%d/fd/%d", (int)getpid(), clones[i]);
    }
    return result;
}

/* As a backup reads them. */
static int serve_running(rf_runner *runner, const struct rf_node_guest *guest, struct export *export, rf_error **err)
{
    struct rf_step_env env = {.runner = runner};
    export->source.guest = guest;
    if (export->count != rf_guest_disk_count(guest))
        return rf_fail(err, RF_FAILED, "%s has disks that are not in its profile; shut it down first",
                       guest->asked->name);
    if (rf_require(guest->node, guest->asked->name, RF_DO_EXPORT_LISTED, err) < 0 ||
        rf_backup_source_recover(guest, err) < 0 || rf_backup_source_open(&env, &export->source, err) < 0)
        return -1;
    for (size_t i = 0; export->source.live && i < export->count; i++) {
        free(export->disks[i].from);
        export->disks[i].from = rf_backup_source_url(&export->source, i);
        export->disks[i].format = "raw";
    }
    return 0;
}

static int convert(rf_runner *runner, const char *format, const char *from, const char *to, rf_error **err)
{
    struct rf_command command = {.argv = RF_ARGV("qemu-img", "convert", "-f", format, "-O", "qcow2", from, to),
                                 .seconds = CONVERT_SECONDS};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &command, &result, err);
}

/* What the guest overwrites meanwhile is kept in the pool main, which must not fill up. */
static int convert_served(const rf_node_model *model, const struct exported *disk, rf_error **err)
{
    rf_autochild struct rf_child child = {0};
    const char *const *argv = RF_ARGV("qemu-img", "convert", "-f", disk->format, "-O", "qcow2", disk->from, disk->new);
    if (rf_child_start(&(struct rf_child_command){.argv = argv}, &child, err) < 0)
        return -1;
    while (!rf_child_wait(&child, WATCH_MS))
        if (rf_backup_check_pool(model, err) < 0)
            return -1;
    rf_autofree char *log = rf_child_text(child.log);
    return child.status ? rf_fail(err, RF_FAILED, "cannot write %s: %.*s", disk->target, (int)strcspn(log, "\n"), log)
                        : 0;
}

/* At most what the disk takes itself. In the pool some is left to the guests that run; elsewhere it only has to fit. */
static int room_for(rf_runner *runner, const rf_node_model *model, const struct exported *disk, const char *directory,
                    struct rf_pool_share *ret_share, rf_error **err)
{
    uint64_t needed = rf_pool_taken_by(disk->from); /* 0 for a block device */
    if (!needed && rf_disk_measure(runner, disk->format, disk->from, &needed, err) < 0)
        return -1;
    struct rf_step_env env = {0};
    struct statvfs status;
    struct stat target, pool;
    rf_autofree char *name = rf_pool_of_path(disk->new), *path = rf_pool_directory(model->root, name);
    if (stat(directory, &target) < 0 || statvfs(directory, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "%s", directory);
    if (stat(path, &pool) == 0 && pool.st_dev == target.st_dev)
        return rf_pool_need(&env, model, disk->new, needed, ret_share, err);
    const uint64_t left = (uint64_t)status.f_bavail * status.f_frsize;
    if (left >= needed)
        return 0;
    rf_autofree char *takes = rf_size_text_versus(needed, left), *has = rf_size_text_versus(left, needed);
    return rf_fail(err, RF_FAILED,
                   "the export may need %s, but %s has only %s free; choose a directory with more free space", takes,
                   directory, has);
}

/* No file of an earlier export is replaced before all disks are written and flushed. */
static int write_out(rf_runner *runner, const rf_node_model *model, const char *name, struct export *export,
                     const char *directory, bool with_tpm, rf_error **err)
{
    const time_t taken = time(NULL);
    rf_autofree char *xml = rf_guest_definition(model, name);
    rf_autofree char **written = rf_alloc(export->count * sizeof(*written));
    if (rf_export_set_recover(directory, name, err) < 0)
        return -1;
    for (size_t i = 0; i < export->count; i++) {
        struct exported *disk = &export->disks[i];
        rf_autopoolshare struct rf_pool_share share = {0};
        written[i] = disk->new = rf_format("%s/.%s.new", directory, strrchr(disk->target, '/') + 1);
        if (room_for(runner, model, disk, directory, &share, err) < 0 ||
            (export->source.live ? convert_served(model, disk, err)
                                 : convert(runner, disk->format, disk->from, disk->new, err)) < 0 ||
            rf_disk_flush(disk->new, err) < 0)
            return -1;
    }
    return rf_export_set_publish(
        runner, model, &(struct rf_export_set){name, directory, xml, written, export->count, with_tpm, taken}, err);
}

static int check_target(const rf_node_model *model, const char *name, const struct exported *disk,
                        const char *directory, rf_error **err)
{
    if (rf_export_set_check_directory(model, directory, err) < 0)
        return -1;
    if (rf_image_on_volume(directory))
        return rf_fail(err, RF_FAILED, "%s is in a pool of volumes, which holds no files; choose another directory",
                       directory);
    if (rf_same_file(disk->target, disk->from))
        return rf_fail(err, RF_FAILED, "%s is the disk of %s itself; choose another directory", disk->target, name);
    return 0;
}

char *rf_guest_export_path(const char *directory, const char *name, size_t index)
{
    rf_autofree char *infix = rf_disk_infix(index);
    return rf_format("%s/%s%s.qcow2", directory, name, infix);
}

/* `disks` must outlive the export. */
static int list_export(const rf_node_model *model, const char *name, const json_t *disks, const char *directory,
                       struct export *export, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *found = json_array_get(disks, i);
        struct exported *disk = rf_array_add(&export->disks, &export->count, sizeof(*disk));
        *disk = (struct exported){.format = rf_json_string(found, "format"),
                                  .from = rf_strdup(rf_json_string(found, "path")),
                                  .target = rf_guest_export_path(directory, name, i),
                                  .clone = -1};
        if (!disk->from)
            return rf_fail(err, RF_FAILED, "the disk %s of %s is not a file; detach it before the export",
                           rf_json_string(found, "target"), name);
        if (check_target(model, name, disk, directory, err) < 0)
            return -1;
    }
    return export->count ? 0 : rf_fail(err, RF_FAILED, "%s has no file-backed disk", name);
}

/* A replica cannot be cloned, and is readable only where it is primary. */
static int check_replicated(const rf_node_model *model, const char *name, rf_error **err)
{
    struct rf_domain_status status;
    struct rf_replica replica;
    if (!rf_replica_on_drbd(model->cluster, name, &replica))
        return 0;
    if (strcmp(replica.host, model->cluster->self->id) != 0)
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, replica.host);
    if (!replica.stopped || rf_domain_status(model->libvirt, name, &status, NULL) < 0 || status.active)
        return rf_fail(err, RF_FAILED,
                       "%s is highly available and can be exported only while it is off; shut it down first ('sudo "
                       "richtfest guest shutdown %s')",
                       name, name);
    return 0;
}

static size_t position_of(const json_t *disks, size_t index)
{
    const char *boot = rf_json_string(json_array_get(disks, 0), "target");
    size_t i = 1;
    while (i < json_array_size(disks) &&
           rf_data_disk_index(boot, rf_json_string(json_array_get(disks, i), "target")) != (int)index)
        i++;
    return i;
}

/* An export's files are numbered as the profile's disks. libvirt may list one that was attached by hand among them. */
static int sort_disks(const rf_node_model *model, const char *name, json_t *disks, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autodisks struct rf_guest_disks own = rf_node_disks(model, name);
    for (size_t i = 1; i < own.count; i++) {
        const size_t position = position_of(disks, i);
        rf_autojson json_t *disk = json_incref(json_array_get(disks, position));
        if (!disk && !guest)
            return rf_fail(
                err, RF_FAILED,
                "the export would leave out %s, which is detached; attach it to %s, or add '.kept' to its name",
                own.items[i].image, name);
        if (!disk)
            return rf_require(guest->node, guest->asked->name, RF_DO_EXPORT_LISTED, err);
        json_array_remove(disks, position);
        json_array_insert(disks, i, disk);
    }
    return 0;
}

/* qemu-img would report a missing image without a remedy. */
static int require_files(const rf_node_model *model, const char *name, const json_t *disks, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (!rf_exists(rf_json_string(json_array_get(disks, i), "path")))
            return rf_node_require_images(model, name, err);
    return 0;
}

int rf_guest_export(rf_runner *runner, const rf_node_model *model, const char *name, const char *directory,
                    bool with_tpm, rf_error **err)
{
    rf_autojson json_t *disks = rf_guest_defined_disks(model, name, err);
    rf_autolock struct rf_lock no_start = {0};
    RF_CLEANUP(export_clear) struct export export = {0};
    if (!disks || check_replicated(model, name, err) < 0 || sort_disks(model, name, disks, err) < 0 ||
        list_export(model, name, disks, directory, &export, err) < 0 ||
        rf_guest_claim(model, name, RF_OP_START, &no_start, err) < 0 || rf_damage_check(model, runner, name, err) < 0 ||
        rf_require(model, name, RF_DO_EXPORT, err) < 0 || require_files(model, name, disks, err) < 0)
        return -1;
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, name, &status, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *pool = rf_pool_directory(model->root, RF_MAIN_POOL);
    const bool served = status.active && guest && (!rf_disks_clone(guest) || !rf_clone_supported(pool));
    if (status.active &&
        (served ? serve_running(runner, guest, &export, err) : clone_running(model, name, disks, &export, err)) < 0)
        return -1;
    if (status.active && !export.source.in_place) /* the disks of a guest that is off are read in place */
        rf_lock_release(&no_start);
    return write_out(runner, model, name, &export, directory, with_tpm, err);
}

size_t rf_guest_attached_disks(const rf_node_model *model, const char *name)
{
    rf_autojson json_t *disks = rf_guest_defined_disks(model, name, NULL);
    return json_array_size(disks);
}
