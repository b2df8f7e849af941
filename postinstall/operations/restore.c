/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/restore.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/series.h"
#include "postinstall/guest/disk.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/follow.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/recovery/local.h"
#include "postinstall/replication/history.h"
#include "postinstall/restore/download.h"
#include "postinstall/restore/missed.h"
#include "profiles/schema/delivery.h"

#include <string.h>
#include <sys/param.h>

/* The boot disk comes last, so that the guest never starts without its data disks. */
static const char *adopted(const json_t *record, size_t index)
{
    return json_string_value(json_array_get(json_object_get(record, "adopt"), index));
}

/* The boot disk comes last, so that the guest never starts without its data disks. */
static int place_disks(rf_runner *runner, const struct rf_node_guest *guest, const json_t *record, size_t count,
                       rf_error **err)
{
    for (size_t i = rf_guest_disk_count(guest); i-- > 0;) {
        rf_autofree char *image = rf_partial_image(guest, i);
        if (adopted(record, i) ? rf_disk_adopt_used(runner, guest, i, adopted(record, i), err) < 0
                               : i < count && rf_disk_adopt(guest, i, image, err) < 0)
            return -1;
    }
    return 0;
}

/* A boot disk that stays needs the passwords and the TPM that it has now. */
static int keep_records(const struct rf_node_guest *guest, const json_t *record, const char *files, rf_error **err)
{
    if (!rf_disk_adopted(guest, 0, adopted(record, 0)) ||
        !rf_definition_has_uuid(guest->node->libvirt, guest->asked->name, guest->uuid))
        return 0;
    return rf_remove_tree(files, err) < 0 ? -1 : rf_records_collect(guest, files, err);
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
static int swap(rf_runner *runner, const struct rf_node_guest *guest, const json_t *record, struct rf_fork fork,
                const char *stage, size_t disks, json_t *details, rf_error **err)
{
    rf_autofree char *files = rf_format("%s/files", stage), *kept = NULL;
    const struct rf_lineage former = rf_lineage_of(guest);
    if (keep_records(guest, record, files, err) < 0 || keep_lineage(guest, files, err) < 0 ||
        rf_conflict_forget(guest, err) < 0 ||
        rf_guest_put_disk_away(guest, json_object_get(record, "adopt"), &kept, err) < 0)
        return -1;
    if (kept)
        json_object_set_new(details, "kept", json_string(kept));
    if (rf_records_install(guest, files, err) < 0 || rf_lineage_continue(guest, &former, err) < 0 ||
        rf_lineage_advance(guest, fork, err) < 0 || rf_guest_forget_changes(guest, err) < 0 ||
        place_disks(runner, guest, record, disks, err) < 0)
        return kept ? rf_wrap(err, "%s has no disk now (the previous disk is kept as %s)", guest->asked->name, kept)
                    : -1;
    rf_pool_refresh(guest->node);
    return rf_partial_abandon(guest->node, guest->asked->name, err);
}

/* Release 0.2.0 let the guest run and be backed up meanwhile, so a later backup may hold damage or work. */
static int check_legacy(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                        rf_error **err)
{
    rf_autojson json_t *legacy = rf_partial_legacy(guest);
    const char *begun = rf_json_string(legacy, "snapshot"), *newest = rf_json_string(chosen, "id");
    if (!begun || strcmp(begun, newest) == 0 || !rf_snapshot_find(backup->snapshots, begun))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "a restore of backup %.8s was interrupted, but the newest backup of %s is %.8s; "
                   "choose one with --at ID",
                   begun, guest->asked->name, newest);
}

/* The installer has chosen a backup by this time, without looking for missing ones. NULL unless that choice is still
 * to be checked. */
static char *installer_cutoff(const rf_profile *profile, const json_t *record)
{
    const char *before = profile->node.restore.before;
    if (!rf_operation_scheduled(record) || json_object_get(record, "epoch") ||
        rf_series_limit(rf_json_string(record, "snapshot")) >= 0)
        return NULL;
    return rf_series_cutoff_text(before ? rf_cutoff_time(before) : 0);
}

/* Without `at`, an unfinished restore goes on with its backup. */
static const json_t *choose(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                            const json_t *former, rf_error **err)
{
    const struct rf_series series = rf_series_of(backup->model, guest);
    const char *begun = rf_operation_of(former) == RF_OP_RESTORE ? rf_json_string(former, "snapshot") : NULL;
    const char *wanted = at ?: begun && *begun ? begun : NULL;
    const json_t *chosen = rf_backup_choose(backup, guest->asked->name, wanted, err);
    rf_autofree char *cutoff = at ? NULL : installer_cutoff(backup->model->profile, former);
    if (!chosen || rf_series_refuse_older(&series, backup->snapshots, wanted, chosen, err) < 0 ||
        rf_missed_refuse(backup, guest, cutoff ?: wanted, chosen, err) < 0 ||
        (!wanted &&
         (check_legacy(backup, guest, chosen, err) < 0 || rf_missed_refuse_later(backup, guest, chosen, err) < 0)))
        return NULL;
    if (!wanted && rf_missed_passed_over(guest, rf_json_string(chosen, "id")))
        rf_step_note(
            backup->env,
            "warning: this newest backup was passed over for an older one; 'richtfest guest recover %s' leaves it out",
            guest->asked->name);
    return chosen;
}

/* A copy from after this time has writes that the backup may lack. The backup may be of disks that were damaged
 * already, or descend from an earlier restore that the standby has not heard of. */
static time_t covered_until(const struct rf_node_guest *guest, const json_t *chosen)
{
    const struct rf_fork last = rf_lineage_of(guest).fork;
    rf_autojson json_t *history = rf_history_load(guest);
    const json_t *sent = json_object_get(json_object_get(history, "success"), "point");
    if (rf_node_has_images(guest->node, guest->asked->name) ||
        rf_fork_later(rf_fork_of(chosen), last)) /* nothing is known of that epoch, which a repair may have begun */
        return 0;
    const time_t taken = rf_version_of(chosen).time;
    const bool unsent = sent ? rf_fork_later(last, rf_fork_of(sent)) : last.epoch && !last.from; /* as after a repair */
    return unsent ? MIN(taken, last.from) : taken;
}

/* A node that is being rebuilt may be a mere rehearsal, and so begins no term. */
static struct rf_fork fork_for(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                               const json_t *former)
{
    const struct rf_series series = rf_series_of(backup->model, guest);
    const char *lineage = rf_json_string(chosen, "lineage");
    const struct rf_fork begun = rf_fork_of(former);
    struct rf_fork latest = rf_series_latest_fork(&series, backup->snapshots, chosen);
    if (rf_fork_later(begun, latest))
        latest = (struct rf_fork){begun.epoch, latest.from, begun.term};
    if (rf_operation_scheduled(former))
        return rf_fork_in_place(latest, rf_version_of(chosen).time, time(NULL));
    if (rf_guest_has_disks_of(backup->env->runner, guest, lineage))
        return rf_guest_fork_for_copy(guest, latest, rf_version_of(chosen).time);
    return rf_guest_next_fork(backup->env->runner, guest, lineage, latest, covered_until(guest, chosen));
}

/* The former disks may have been deleted since the restore began, to free space. A new epoch then keeps their copy. */
static struct rf_fork final_fork(const struct rf_backup *backup, const struct rf_node_guest *guest,
                                 const json_t *record)
{
    const json_t *chosen = rf_snapshot_find(backup->snapshots, rf_json_string(record, "snapshot"));
    const struct rf_fork begun = rf_fork_of(record);
    if (rf_fork_later(begun, rf_lineage_of(guest).fork) && begun.from <= rf_version_of(chosen).time)
        return begun;
    const struct rf_fork now = fork_for(backup, guest, chosen, record);
    return rf_fork_later(now, begun) ? now : begun;
}

/* A former host that is still cut off would go on in its successor's term, and its backups would count. */
static int refuse_former_host(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                              rf_error **err)
{
    struct rf_series series = rf_series_of(backup->model, guest);
    if (!rf_series_owns(&series, chosen))
        series.lineage = rf_lineage_named(rf_json_string(chosen, "lineage"));
    const char *successor = rf_series_successor(&series, backup->snapshots);
    if (!successor || rf_guest_surely_here(backup->env->runner, guest))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s has failed over to %s, and this node cannot confirm that it has returned; reconnect this node "
                   "and run 'richtfest cluster sync', or remove %s if it is lost",
                   series.name, successor, successor);
}

static bool resumes(const json_t *record, const char *snapshot)
{
    return rf_json_is(record, "snapshot", snapshot);
}

/* A guest without disks returns to the pools that it was moved to, unless its profile names others. */
static const char *recorded_pool(const struct rf_node_guest *guest, const json_t *chosen, size_t index)
{
    const json_t *pools = json_object_get(chosen, "pools");
    const char *first = json_string_value(json_array_get(pools, 0));
    const struct rf_pool *boot = first ? rf_profile_pool(guest->node->profile, first) : NULL;
    const char *pool = boot && boot->shared ? first : json_string_value(json_array_get(pools, index));
    const char *asked = rf_profile_disk_pool(guest->asked, index);
    return pool && rf_same(asked, RF_MAIN_POOL) && rf_guest_require_pool(guest, pool, NULL) == 0 ? pool : asked;
}

json_t *rf_restore_pools(const struct rf_node_guest *guest, const json_t *backup, const char *pool)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const bool placed =
        rf_location_pooled(guest->node->root, guest->asked->name) || rf_guest_placement(guest) == RF_GUEST_HA;
    rf_autofree char *shared = rf_location_shared(guest->node->root, guest->asked->name);
    const bool together = shared || rf_profile_guest_shared(guest->node->profile, guest->asked);
    json_t *pools = json_array();
    for (size_t i = 0; i < disks.count; i++) {
        const bool stays =
            rf_exists(disks.items[i].image) || !rf_same(disks.items[i].pool, RF_MAIN_POOL) || disks.items[i].device;
        const char *first = together ? json_string_value(json_array_get(pools, 0)) : NULL;
        const char *usual = stays ? disks.items[i].pool : first;
        json_array_append_new(pools, json_string(pool ?: usual ?: recorded_pool(guest, placed ? NULL : backup, i)));
    }
    return pools;
}

static int choose_pools(struct rf_step_env *env, const struct rf_node_guest *guest, const json_t *chosen,
                        const struct rf_restore_request *request, json_t *record, rf_error **err)
{
    const char *name = guest->asked->name;
    json_t *pools = rf_restore_pools(guest, chosen, request->pool);
    json_object_set_new(record, "pools", pools);
    if (request->pool && rf_guest_require_pool(guest, request->pool, err) < 0)
        return rf_wrap(err, "cannot restore %s to pool %s", name, request->pool);
    for (size_t i = 0; i < json_array_size(pools); i++) {
        const char *pool = json_string_value(json_array_get(pools, i));
        const char *was = json_string_value(json_array_get(json_object_get(chosen, "pools"), i));
        if (adopted(record, i))
            json_array_set_new(pools, i, json_string(RF_MAIN_POOL)); /* nothing is written there */
        else if (rf_pool_require(guest->node->root, pool, err) < 0)
            return rf_wrap(err, "cannot restore disk %zu of %s (--pool selects another pool)", i + 1, name);
        else if (was && !rf_same(was, pool))
            rf_step_note(env, "disk %zu was in pool %s, and is restored to pool %s", i + 1, was, pool);
    }
    return 0;
}

static bool repeats(const json_t *former, const char *snapshot, const struct rf_restore_request *request)
{
    const json_t *adopt = json_object_get(former, "adopt");
    return rf_operation_of(former) == RF_OP_RESTORE && resumes(former, snapshot) && json_object_get(former, "epoch") &&
           (!request->pool || rf_json_is(former, "pool", request->pool)) &&
           (!request->choice || adopt == request->adopt || json_equal(adopt, request->adopt));
}

static int check_newer(struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                       const struct rf_restore_request *request, const json_t *former, rf_error **err)
{
    rf_autofree char *what = rf_format("backup %.8s", rf_json_string(chosen, "id"));
    const struct rf_incoming incoming = {what, rf_json_string(chosen, "lineage"), rf_version_of(chosen),
                                         RF_INCOMING_BACKUP, .pools = json_object_get(chosen, "pools")};
    if (request->choice) /* the administrator has seen the whole search */
        return rf_require(guest->node, guest->asked->name, RF_DO_DISPLACE, err);
    return (rf_operation_scheduled(former) ? rf_guest_may_rebuild : rf_guest_may_supersede)(
        backup->env, guest, &incoming, request->discard_newer, err);
}

/* The record of this restore, once nothing speaks against it. The caller owns it. */
static json_t *draft(struct rf_backup *backup, const struct rf_node_guest *guest,
                     const struct rf_restore_request *request, json_t *former, rf_error **err)
{
    const json_t *chosen = choose(backup, guest, request->at, former, err);
    const char *snapshot = rf_json_string(chosen, "id");
    if (!chosen || refuse_former_host(backup, guest, chosen, err) < 0)
        return NULL;
    if (repeats(former, snapshot, request))
        return json_incref(former);
    if (check_newer(backup, guest, chosen, request, former, err) < 0)
        return NULL;
    rf_autojson json_t *legacy = rf_partial_legacy(guest);
    rf_autojson json_t *record =
        rf_operation_new(RF_OP_RESTORE, json_pack("{s:s,s:O*,s:O*}", "snapshot", snapshot, "scheduled",
                                                  json_object_get(former, "scheduled"), "next",
                                                  resumes(legacy, snapshot) ? json_object_get(legacy, "next") : NULL));
    const enum rf_operation earlier = rf_operation_of(former);
    json_object_set(record, "earlier",
                    earlier == RF_OP_ROLLBACK || earlier == RF_OP_UPGRADE ? former
                                                                          : json_object_get(former, "earlier"));
    json_object_update_new(record, rf_fork_json(fork_for(backup, guest, chosen, former)));
    json_object_update_new(record, json_pack("{s:s*,s:O*}", "pool", request->pool, "adopt", request->adopt));
    return choose_pools(backup->env, guest, chosen, request, record, err) < 0 ? NULL : RF_STEAL(record);
}

/* The present disks of a highly available guest are copied into the pool, to be kept. Once that has begun,
 * they take a part of this space already. */
static uint64_t replica_bytes(rf_runner *runner, const struct rf_node_guest *guest)
{
    struct rf_replica replica;
    uint64_t bytes = 0;
    if (rf_replica_on_drbd(guest->node->cluster, guest->asked->name, &replica) && replica.state == RF_REPLICA_ACTIVE)
        rf_ha_image_bytes(runner, &replica, &bytes, NULL);
    return bytes;
}

static int download_and_swap(struct rf_backup *backup, const struct rf_node_guest *guest,
                             const struct rf_restore_request *request, const json_t *record, json_t *details,
                             rf_error **err)
{
    const char *name = guest->asked->name, *snapshot = rf_json_string(record, "snapshot");
    rf_autostage char *stage = rf_backup_stage(guest->node, name, err);
    rf_autolock struct rf_lock held = {0};
    const json_t *adopt = json_object_get(record, "adopt");
    const struct rf_download download = {snapshot, stage, adopt ? RF_RESTORE_COMPLETE : request->mode,
                                         replica_bytes(backup->env->runner, guest), .skipped = adopt};
    const int disks = stage ? rf_backup_download(backup, guest, &download, err) : -1;
    if (disks >= 0 || (err && rf_error_has(*err, RF_ERROR_UNUSABLE)))
        rf_missed_note_readable(guest, snapshot, disks >= 0);
    if (stage && disks < 0 && !rf_partial_next(guest, snapshot, 1)) /* there is nothing to resume */
        rf_partial_remove(guest, NULL);
    if (disks < 0 || (request->lock && request->lock(&held, err) < 0))
        return -1;
    if (rf_placement_refuse_now(guest->node, name, RF_PLACEMENT_AWAY, err) < 0) { /* it has failed over meanwhile */
        rf_partial_abandon(guest->node, name, NULL);
        return -1;
    }
    json_object_set_new(details, "snapshot", json_string(snapshot));
    for (size_t i = (size_t)disks; i < rf_guest_disk_count(guest); i++)
        if (!adopted(record, i))
            rf_step_note(backup->env, "disk %zu is newer than this backup, so the next apply creates it empty", i + 1);
    return swap(backup->env->runner, guest, record, final_fork(backup, guest, record), stage, (size_t)disks, details,
                err);
}

/* A restore that has no progress to keep leaves the guest as it found it. */
static void conclude_failure(const struct rf_node_guest *guest, const char *at, json_t *former, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *image = rf_partial_image(guest, 0), *advice = NULL, *cause = err ? rf_error_text(*err) : NULL;
    rf_autojson json_t *record = rf_operation_load(guest->node->root, name);
    if (record && !rf_exists(image) && !json_object_get(record, "adopt")) {
        json_object_del(former, "next");
        rf_operation_save(guest->node, name, former, NULL);
        if (!at && !former && !(err && rf_error_has(*err, RF_ERROR_UNUSABLE)))
            rf_missed_note_failure(guest);
    } else if (record && cause && !rf_operation_scheduled(record)) {
        rf_autoerror rf_error *first = RF_STEAL(*err);
        advice = rf_error_has(first, RF_ERROR_UNUSABLE)
                     ? rf_format("to use or back up %s as it is, run 'richtfest guest abandon %s'", name, name)
                     : rf_operation_advice(name, record);
        rf_fail(err, rf_error_code(first), "%s; %s", cause, advice);
    }
}

/* A backup that only completes surviving disks is no choice against the newer ones. */
static int note_choice(const struct rf_backup *backup, const struct rf_node_guest *guest,
                       const struct rf_restore_request *request, const json_t *record, rf_error **err)
{
    const json_t *chosen = rf_snapshot_find(backup->snapshots, rf_json_string(record, "snapshot"));
    return request->at && !request->adopt ? rf_missed_pass_over(backup, guest, chosen, err) : 0;
}

int rf_guest_restore(struct rf_backup *backup, const struct rf_node_guest *guest,
                     const struct rf_restore_request *request, json_t *details, rf_error **err)
{
    rf_autojson json_t *former = rf_operation_load(guest->node->root, guest->asked->name);
    if (rf_guest_may_replace_disk(guest, err) < 0)
        return -1;
    if (rf_backup_open(backup, RF_BACKUP_READ, err) < 0) {
        if (!request->at && !former)
            rf_missed_note_failure(guest);
        return -1;
    }
    rf_autojson json_t *record = draft(backup, guest, request, former, err);
    if (!record && !request->at && !former && err && rf_error_has(*err, RF_ERROR_FULL))
        rf_missed_note_failure(guest);
    json_object_set(record, "recover", request->choice);
    if (!record || (record != former && json_object_get(former, "pools") && rf_partial_remove(guest, err) < 0) ||
        rf_operation_save(guest->node, guest->asked->name, record, err) < 0)
        return -1;
    rf_ha_share_state(guest->node, guest->asked->name);
    if (download_and_swap(backup, guest, request, record, details, err) == 0)
        return note_choice(backup, guest, request, record, err);
    conclude_failure(guest, request->at, former, err);
    return -1;
}

static enum rf_probe restore_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autojson json_t *record = rf_operation_load(guest->node->root, guest->asked->name);
    (void)env;
    (void)err;
    return rf_operation_scheduled(record) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

/* Unlike a refusal, a failure is tried again, and the pool may have come by then. */
static int hold(const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = RF_STEAL(*err);
    return rf_fail_from(err, RF_FAILED, why, "%s stays off", name);
}

static int restore_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autobackup struct rf_backup backup = {.env = env, .model = guest->node};
    rf_autojson json_t *details = json_object();
    rf_autolock struct rf_lock held = {0};
    const struct rf_restore_request request = {.mode = guest->node->profile->backup.restore};
    const int taken = rf_guest_claim_try(guest->node, name, RF_OP_RESTORE, &held, err);
    if (taken <= 0)
        return taken < 0 ? -1 : rf_fail(err, RF_FAILED, "another process is using %s", name);
    if (rf_exists(disks.items[0].path))
        return rf_partial_abandon(guest->node, name, err);
    if (rf_guest_restore(&backup, guest, &request, details, err) < 0)
        return err && rf_error_code(*err) == RF_BAD_MACHINE
                   ? hold(name, err)
                   : rf_wrap(err,
                             "%s stays off until its backup is restored ('richtfest backup restore %s --at ID' uses an "
                             "older one)",
                             name, name);
    rf_step_note(env, "restored backup %.8s", rf_json_string(details, "snapshot"));
    return 0;
}

const struct rf_step_ops rf_step_guest_restore = {"restore", restore_probe, restore_apply, NULL};
