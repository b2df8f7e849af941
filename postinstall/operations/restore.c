/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/restore.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/series.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/restore/download.h"

/* The boot disk comes last, so that the guest never starts without its data disks. */
static int place_disks(const struct rf_node_guest *guest, size_t count, rf_error **err)
{
    while (count--) {
        rf_autofree char *image = rf_partial_image(guest, count),
                         *disk = rf_node_image_path(guest->node, guest->asked->name, count);
        if (rf_disk_place(image, disk, err) < 0)
            return -1;
    }
    return 0;
}

static void remove_images(const struct rf_node_guest **guest)
{
    rf_partial_remove_unrecorded(*guest, NULL);
}

/* A backup from before lineages has no record of its own. The guest's stays if it covers such backups. */
static int keep_lineage(const struct rf_node_guest *guest, const char *files, rf_error **err)
{
    rf_autofree char *record = rf_format("%s/state/" RF_LINEAGE_FILE, files);
    const struct rf_lineage current = rf_series_of(guest->node, guest).lineage;
    if (rf_exists(record) || !current.inherits || !*current.id)
        return 0;
    return rf_lineage_save(&current, guest->asked->name, record, err);
}

/* A kill between two of these leaves a provisioned guest without a disk, which is never seeded. */
static int swap(const struct rf_node_guest *guest, const char *stage, size_t disks, json_t *details, rf_error **err)
{
    rf_autofree char *files = rf_format("%s/files", stage), *kept = NULL;
    rf_autofree char *mark = rf_guest_state_path(guest, RF_RESTORE_MARK);
    if (keep_lineage(guest, files, err) < 0 || rf_conflict_forget(guest, err) < 0 ||
        rf_guest_put_disk_away(guest, &kept, err) < 0)
        return -1;
    if (kept)
        json_object_set_new(details, "kept", json_string(kept));
    if (rf_records_install(guest, files, err) < 0 || rf_guest_forget_changes(guest, err) < 0 ||
        place_disks(guest, disks, err) < 0)
        return kept ? rf_wrap(err, "%s has no disk now (the previous disk is kept as %s)", guest->asked->name, kept)
                    : -1;
    rf_pool_refresh(guest->node);
    return rf_partial_remove(guest, err) < 0 ? -1 : rf_remove_file(mark, err);
}

int rf_guest_restore(struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                     enum rf_restore_mode mode, rf_restore_lock *lock, json_t *details, rf_error **err)
{
    const char *name = guest->asked->name;
    if (rf_guest_may_replace_disk(guest, err) < 0 || rf_backup_open(backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const char *snapshot = rf_json_string(rf_backup_choose(backup, name, at, err), "id");
    rf_autostage char *stage = snapshot ? rf_backup_stage(guest->node, name, err) : NULL;
    RF_CLEANUP(remove_images) const struct rf_node_guest *owner = guest;
    rf_autolock struct rf_lock held = {0};
    const int disks = stage ? rf_backup_download(backup, owner, snapshot, mode, stage, err) : -1;
    if (disks < 0 || (lock && lock(&held, err) < 0))
        return -1;
    json_object_set_new(details, "snapshot", json_string(snapshot));
    for (size_t i = (size_t)disks; i < rf_guest_disk_count(guest); i++)
        rf_step_note(backup->env, "disk %zu is newer than this backup, so the next apply creates it empty", i + 1);
    return swap(guest, stage, (size_t)disks, details, err);
}

static enum rf_probe restore_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *mark = rf_guest_state_path(arg, RF_RESTORE_MARK);
    (void)env;
    (void)err;
    return rf_exists(mark) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static int restore_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    const char *name = guest->asked->name;
    rf_autofree char *disk = rf_guest_disk_path(guest), *mark = rf_guest_state_path(guest, RF_RESTORE_MARK);
    rf_autobackup struct rf_backup backup = {.env = env, .model = guest->node};
    rf_autojson json_t *details = json_object();
    rf_autolock struct rf_lock held = {0};
    if (rf_exists(disk))
        return rf_remove_file(mark, err);
    /* Waiting would deadlock: a manual restore needs the node's lock, which this run holds. */
    const int taken = rf_backup_lock(guest->node, name, false, &held, err);
    if (taken <= 0)
        return taken < 0 ? -1 : rf_fail(err, RF_FAILED, "another process is restoring %s", name);
    rf_autofree char *chosen = rf_read_line(mark); /* empty if an earlier release wrote it */
    if (rf_guest_restore(&backup, guest, chosen && *chosen ? chosen : NULL, guest->node->profile->backup.restore, NULL,
                         details, err) < 0)
        return rf_wrap(
            err, "%s stays off until its backup is restored ('richtfest backup restore %s --at ID' uses an older one)",
            name, name);
    rf_step_note(env, "restored backup %.8s", rf_json_string(details, "snapshot"));
    return 0;
}

const struct rf_step_ops rf_step_guest_restore = {"restore", restore_probe, restore_apply, NULL};
