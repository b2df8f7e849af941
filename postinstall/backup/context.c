/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/context.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "base/core/units.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/series.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/record.h"

#include <errno.h>
#include <pwd.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define QEMU_USER "libvirt-qemu"

char *rf_backup_work_directory(const rf_node_model *model)
{
    return rf_node_path(model, RF_BACKUP_WORK_DIR);
}

static int make_passable(const char *directory, rf_error **err)
{
    if (rf_make_dirs(directory, 0711, err) < 0)
        return -1;
    return chmod(directory, 0711) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot change %s", directory) : 0;
}

int rf_backup_configured(const rf_node_model *model, rf_error **err)
{
    if (model->profile->backup.repository)
        return rf_private_there(model->root, err);
    return rf_fail(err, RF_BAD_PROFILE, "the node's profile has no `backup` section; see " RF_DOCS "/how-to/backup.md");
}

int rf_backup_prepare(struct rf_backup *backup, rf_error **err)
{
    const rf_node_model *model = backup->model;
    rf_autofree char *work = rf_backup_work_directory(model), *cache = rf_format("%s/cache", work);
    rf_autofree char *keys = rf_backup_keys_path(model, "");
    if (backup->restic)
        return 0;
    if (rf_backup_configured(model, err) < 0 || rf_pool_there(model, err) < 0 || make_passable(work, err) < 0 ||
        rf_make_dirs(cache, 0700, err) < 0)
        return -1;
    backup->restic = rf_restic_new(model->profile, keys, cache, err);
    return backup->restic ? 0 : -1;
}

int rf_backup_writable(const rf_node_model *model, rf_error **err)
{
    return model->profile->backup.read_only ? rf_fail(err, RF_FAILED, RF_RESTIC_READ_ONLY) : 0;
}

const json_t *rf_backup_choose(const struct rf_backup *backup, const char *name, const char *at, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(backup->model, name);
    const struct rf_series series =
        guest ? rf_series_of(backup->model, guest)
              : (struct rf_series){.profile = backup->model->profile, .key = "guest", .name = name};
    const json_t *chosen = rf_series_choose(&series, backup->snapshots, at, err);
    if (!chosen)
        return NULL;
    rf_autofree char *date = rf_date_text(rf_json_integer(chosen, "time", 0));
    rf_step_note(backup->env, "using backup %.8s of %s from %s%s", rf_json_string(chosen, "id"), name, date,
                 *series.lineage.id && !rf_series_owns(&series, chosen)
                     ? ", which is of another disk than the current one"
                     : "");
    for (size_t i = 0; !at && i < json_array_size(backup->snapshots); i++) {
        const json_t *other = json_array_get(backup->snapshots, i);
        if (rf_series_names(&series, other) && rf_snapshot_future(other))
            rf_step_note(backup->env, "skipping backup %.8s, which is dated in the future",
                         rf_json_string(other, "id"));
        else if (rf_series_names(&series, other) && rf_version_of(other).time > rf_version_of(chosen).time &&
                 rf_series_abandoned(&series, backup->snapshots, other))
            rf_step_note(backup->env, "skipping backup %.8s, which %s wrote after %s had been taken from it",
                         rf_json_string(other, "id"), rf_json_string(other, "by") ?: "its former host", name);
    }
    return chosen;
}

void rf_backup_close(struct rf_backup *backup)
{
    rf_restic_free(RF_STEAL(backup->restic));
    json_decref(RF_STEAL(backup->snapshots));
}

int rf_backup_check_pool(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *pool = rf_node_path(model, RF_POOL_DIR);
    struct statvfs space;
    if (statvfs(pool, &space) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the free space of %s", pool);
    if ((uint64_t)space.f_bavail * space.f_frsize > rf_pool_kept_free((uint64_t)space.f_blocks * space.f_frsize))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "pool %s has no space left beyond the reserve for running guests; free up space there", pool);
}

int rf_backup_give_to_qemu(const char *path, rf_error **err)
{
    const struct passwd *user = getpwnam(QEMU_USER);
    if (!user)
        return rf_fail(err, RF_FAILED, "this node has no user " QEMU_USER);
    if (lchown(path, user->pw_uid, user->pw_gid) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot give %s to " QEMU_USER, path);
    return 0;
}

int rf_backup_socket_directory(const char *name, rf_error **err)
{
    rf_autofree char *path = rf_format(RF_BACKUP_SOCKETS "/%s", name);
    if (make_passable(RF_BACKUP_SOCKETS, err) < 0 || rf_remove_tree(path, err) < 0 || rf_make_dirs(path, 0700, err) < 0)
        return -1;
    return rf_backup_give_to_qemu(path, err);
}

static void print_holder(void *data, const char *holder)
{
    (void)data;
    fprintf(stderr, "richtfest: waiting for %s\n", holder);
}

int rf_backup_lock(const rf_node_model *model, const char *name, bool wait, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *run = rf_node_path(model, RF_RUN_DIR),
                     *path = rf_record_path(rf_record(model->root, RF_LOCK_BACKUP_JOB, name));
    rf_autofree char *what = rf_format("the backup job %s", name + (*name == '_'));
    if (rf_make_dirs(run, 0700, err) < 0)
        return -1;
    if (!wait)
        return rf_lock_try(path, what, ret_lock, err);
    return rf_lock_take(path, what, print_holder, NULL, ret_lock, NULL, err) < 0 ? -1 : 1;
}

char *rf_backup_stage(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *path = rf_node_path(model, RF_RUN_DIR "/backup/%s", name);
    if (rf_make_dirs(path, 0700, err) < 0 || rf_mounts_private(err) < 0)
        return NULL;
    if (mount("richtfest", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0700,size=256m") == 0)
        return RF_STEAL(path);
    rf_fail_errno(err, RF_FAILED, errno, "cannot mount a tmpfs on %s", path);
    return NULL;
}

void rf_backup_stage_remove(char **path)
{
    if (*path)
        umount2(*path, MNT_DETACH);
    free(RF_STEAL(*path));
}
