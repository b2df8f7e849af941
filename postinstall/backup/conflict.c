/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/conflict.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/job.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/series.h"
#include "postinstall/guest/disk.h"
#include "postinstall/model/disks.h"
#include "postinstall/storage/image.h"

static char *mark_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, RF_BACKUP_STATE "/%s.confirmed", guest->asked->name);
}

static bool conflicts(const struct rf_backup *backup, const struct rf_node_guest *guest)
{
    const struct rf_series series = rf_series_of(backup->model, guest);
    return rf_series_conflicts(&series, backup->snapshots);
}

bool rf_conflict_confirmed(const struct rf_node_guest *guest)
{
    rf_autofree char *path = mark_path(guest);
    return rf_exists(path);
}

int rf_conflict_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (!conflicts(backup, guest) || rf_conflict_confirmed(guest))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "the repository has backups of another disk named %s; restore them with 'richtfest backup restore "
                   "%s', or go on with a new disk after 'richtfest backup confirm %s'",
                   name, name, name);
}

int rf_conflict_confirm(const struct rf_backup *backup, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = mark_path(guest);
    return !conflicts(backup, guest) ? 0 : rf_write_file(path, "", 0, 0600, err) < 0 ? -1 : 1;
}

int rf_conflict_forget(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = mark_path(guest);
    return rf_remove_file(path, err);
}

/* A guest that this node has backed up or restored gets a new disk only after `guest delete`, which is deliberate. */
static bool was_deleted_here(const struct rf_node_guest *guest)
{
    rf_autojson json_t *saved = rf_job_record(guest->node, (struct rf_job){RF_JOB_BACKUP, guest});
    rf_autojson json_t *restored = rf_job_record(guest->node, (struct rf_job){RF_JOB_RESTORE, guest});
    return json_object_get(saved, "success") || json_object_get(restored, "success");
}

/* A repository that cannot be opened does not keep the guest from being created: its first backup checks again. */
static int check_creation(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autofree char *password = rf_backup_keys_path(guest->node, "password");
    rf_autobackup struct rf_backup backup = {.env = env, .model = guest->node};
    rf_autoerror rf_error *why = NULL;
    if (rf_pool_may_hang(disks.items[0].path) || rf_exists(disks.items[0].path) || !rf_exists(password))
        return 0;
    if (was_deleted_here(guest)) {
        rf_step_note(env, "%s starts empty; 'richtfest backup list %s' shows the backups of the deleted guest",
                     guest->asked->name, guest->asked->name);
        return 0;
    }
    if (rf_backup_open(&backup, RF_BACKUP_READ, &why) == 0)
        return rf_conflict_refuse(&backup, guest, err);
    rf_autofree char *reason = rf_error_text(why);
    rf_step_note(env, "cannot tell whether %s has backups: %s", guest->asked->name, reason);
    return 0;
}

static enum rf_probe disk_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return rf_step_disk.probe(env, arg, err);
}

static int disk_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return check_creation(env, arg, err) < 0 ? -1 : rf_step_disk.apply(env, arg, err);
}

const struct rf_step_ops rf_step_disk_unless_backed_up = {"disk", disk_probe, disk_apply, NULL};
