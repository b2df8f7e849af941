/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/follow.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/publish.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/opened.h"
#include "postinstall/model/placement.h"
#include "postinstall/move/job.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/send.h"
#include "postinstall/replication/stale.h"
#include "postinstall/storage/image.h"

typedef int guest_task(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err);

bool rf_replication_due(const struct rf_node_guest *guest)
{
    if (rf_copy_role(guest) != RF_COPY_SOURCE || rf_guest_placement(guest) != RF_GUEST_HERE || !rf_guest_settled(guest))
        return false;
    rf_autojson json_t *history = rf_history_load(guest);
    return rf_history_due(history, rf_copy_interval(guest), time(NULL));
}

/* A disk that is new in the profile is not in the last point. */
static bool has_lost_disk(const struct rf_node_guest *guest)
{
    rf_autojson json_t *history = rf_history_load(guest);
    const size_t sent = rf_point_disks(json_object_get(json_object_get(history, "success"), "point"));
    bool lost = false;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < sent && i < rf_guest_disk_count(guest); i++)
        lost |= !rf_pool_may_hang(disks.items[i].image) && !rf_exists(disks.items[i].image);
    return lost;
}

/* A restore or import lacks disks for a moment, so they are looked for again under the claim. */
static void note_lost_disk(const struct rf_node_guest *guest)
{
    rf_autolock struct rf_lock claim = {0};
    if (rf_copy_role(guest) == RF_COPY_SOURCE && !rf_pool_unmounted(guest->node->root) && has_lost_disk(guest) &&
        rf_guest_claim_try(guest->node, guest->asked->name, RF_OP_REPLICATE, &claim, NULL) > 0 && has_lost_disk(guest))
        rf_disk_loss_note(guest->node, guest->asked->name);
}

static int schedule(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *unit = rf_format("richtfest-replicate@%s.service", name);
    if (!guest || rf_copy_role(guest) == RF_COPY_NONE || !rf_guest_settled(guest))
        return 0;
    if (rf_history_ensure(guest, err) < 0)
        return -1;
    rf_copy_report_missing(guest, env->runner);
    note_lost_disk(guest);
    if (!rf_replication_due(guest) || rf_copy_transferring(model, name))
        return 0;
    return rf_run_argv(env->runner, RF_ARGV("systemctl", "start", "--no-block", unit), err);
}

/* On the guest's own host, the copy is obsolete once the disk that it stands for has arrived. */
static bool superseded(const struct rf_node_guest *guest, const json_t *point)
{
    return rf_node_has_images(guest->node, guest->asked->name) &&
           (!point || rf_same(rf_json_string(point, "lineage"), rf_lineage_of(guest).id));
}

bool rf_copy_wanted(const rf_node_model *model, const char *name, const json_t *point)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    const struct rf_guest_entry entry = rf_cluster_entry(model->cluster, name);
    if (entry.lost || entry.move)
        return true;
    /* Only the host releases its standby. If it is down, the copy is the newest data, whatever the profile says now. */
    const char *self = model->cluster->self->id;
    if (point && rf_same(entry.standby, self) && !rf_same(entry.host, self))
        return true;
    if (point && rf_same(entry.host, self) && !entry.ha && !rf_node_has_images(model, name))
        return true;
    if (guest && !entry.recorded) /* deleted, but about to be created again, and empty */
        return point || guest->asked->replicate.to;
    if (!guest || !guest->asked->replicate.to)
        return false;
    const enum rf_copy_role role = rf_copy_role(guest);
    return role == RF_COPY_STANDBY || (role == RF_COPY_SOURCE && !superseded(guest, point));
}

/* The model may be older than a transfer, failover or move that has just ended. */
static bool is_current(const rf_node_model *model, const char *name)
{
    rf_autocluster rf_cluster *fresh = rf_cluster_load(model->root, NULL);
    const json_t *before = rf_cluster_guest(model->cluster, name), *now = rf_cluster_guest(fresh, name);
    return fresh && (before == now || json_equal(before, now)) &&
           json_equal(json_object_get(fresh->shared, "profile_digest"),
                      json_object_get(model->cluster->shared, "profile_digest"));
}

/* A copy that is no longer wanted stays until its writes are known to exist elsewhere: on this node's disks, or on the
 * next standby, or else on the host, whose answer then replaces `present`: this node's record of it may be older. */
static bool is_replaced(const rf_node_model *model, rf_runner *runner, const char *name, const json_t *point,
                        struct rf_lineage *present)
{
    const rf_cluster *cluster = model->cluster;
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    const char *standby = rf_cluster_entry(cluster, name).standby ?: guest ? rf_copy_standby(guest) : NULL;
    if (rf_same(rf_cluster_placement(cluster, name), cluster->self->id))
        return rf_placement_of(model, name) == RF_GUEST_HA || rf_images_complete(model, runner, name);
    if (standby)
        return rf_copy_replaced_on(cluster, runner, standby, point, rf_copy_fork_for(point, *present));
    return !guest || rf_cluster_entry(cluster, name).ha || rf_copy_host_has_disks(guest, runner, present);
}

static int remove_copy(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    rf_autolock struct rf_lock transfer = {0}, reading = {0};
    rf_autojson json_t *point = rf_copy_held(model, name);
    struct rf_lineage present = rf_lineage_by_name(model, name);
    if (rf_copy_wanted(model, name, point) || (point && !is_replaced(model, env->runner, name, point, &present)))
        return 0;
    int taken = rf_copy_lock(model, name, RF_COPY_TRANSFER, false, &transfer, err);
    if (taken > 0)
        taken = rf_copy_lock(model, name, RF_COPY_POINT, false, &reading, err);
    if (taken <= 0 || !is_current(model, name))
        return taken < 0 ? -1 : 0;
    const int kept = rf_copy_retire(model, env, name, present, err);
    if (kept < 0 || rf_copy_remove(model, name, RF_COPY_NEXT, err) < 0 ||
        rf_copy_remove(model, name, RF_COPY_CURRENT, err) < 0)
        return -1;
    if (point && !kept)
        rf_step_note(env, "deleted the copy of %s, which is no longer needed here", name);
    return 0;
}

static bool replicates(const rf_node_model *model, const char *name)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    return guest && rf_copy_role(guest) != RF_COPY_NONE;
}

static int remove_history(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    (void)env;
    return replicates(model, name) ? 0 : rf_history_remove(model, name, err);
}

/* Of a guest that has left the profile, only the files that exist count as its disks. */
static bool has_all_data(const rf_node_model *model, rf_runner *runner, const char *name)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    if (!opened->listed && opened->disks.count < rf_disk_count_recorded(opened->guest))
        return false;
    return rf_images_complete(model, runner, name);
}

/* Needs a majority: only then can no standby fail the guest over any more. */
static int stop_sending(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *patch = json_pack("{s:{s:{s:n}}}", "guests", name, "standby");
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s}}}", "guests", name, "node", cluster->self->id);
    if (!rf_cluster_entry(cluster, name).standby || replicates(model, name) ||
        !rf_same(rf_cluster_placement(cluster, name), cluster->self->id))
        return 0;
    const bool here = rf_placement_of(model, name) == RF_GUEST_HERE;
    if (rf_placement_of(model, name) != RF_GUEST_HA && !has_all_data(model, env->runner, name))
        return 0; /* the copy has what this node lacks */
    if (here && rf_guest_claim_try(model, name, RF_OP_REPLICATE, &lock, NULL) <= 0)
        return 0;
    if (here && rf_send_forget(model, env->runner, name, err) < 0)
        return -1;
    if (rf_cluster_share(cluster, env->runner, err) < 0) /* the epoch tells the standby whether to keep its copy */
        return -1;
    return rf_cluster_update(cluster, env->runner, &(struct rf_cluster_update){.patch = patch, .expect = expect}, err);
}

static bool has_retired(const rf_node_model *model, const char *name, const char *former)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    const bool moving = rf_move_has_journal(&(struct rf_move){.model = model, .name = name}, RF_MOVE_SOURCE);
    return !rf_cluster_member(model->cluster, former) ||
           (rf_same(former, model->cluster->self->id) && !rf_image_reachable(disks.items[0].image) && !moving &&
            !rf_pool_unmounted(model->root) && !rf_location_pooled(model->root, name));
}

/* Removes SECTION.OBJECT.KEY from the bundle, if that still names `former`. */
static int clear_former(const rf_cluster *cluster, rf_runner *runner, const char *const path[3], const char *former,
                        rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:{s:n}}}", path[0], path[1], path[2]);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s}}}", path[0], path[1], path[2], former);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return rf_cluster_update(cluster, runner, &update, err);
}

static int acknowledge_failover(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const char *former = rf_cluster_entry(model->cluster, name).former;
    if (!former || !has_retired(model, name, former))
        return 0;
    return clear_former(model->cluster, env->runner, RF_ARGV("guests", name, "stale"), former, err);
}

/* A guest that is placed on its former host again runs nowhere else. */
static int acknowledge_deletion(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const char *former = rf_json_string(rf_stale_deleted(model->cluster), name);
    if (!former || !(has_retired(model, name, former) || rf_same(rf_cluster_placement(model->cluster, name), former)))
        return 0;
    return clear_former(model->cluster, env->runner, RF_ARGV("settings", RF_CLUSTER_STALE, name), former, err);
}

/* One guest's failure does not hold up the others. Keeps the first error. */
static void for_each(const rf_node_model *model, struct rf_step_env *env, const json_t *names, guest_task *task,
                     rf_error **first)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)names, name, value)
    {
        task(model, env, name, *first ? NULL : first);
    }
}

/* An edit of the stored profile counts only once it is published. */
static bool profile_settled(const rf_node_model *model)
{
    rf_autojson json_t *patch = rf_publish_patch(model);
    return rf_cluster_confirmed(model->cluster) && !json_object_get(patch, "profile");
}

int rf_replication_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    if (model->cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    rf_autoerror rf_error *error = NULL;
    const json_t *guests = json_object_get(model->cluster->shared, "guests");
    for_each(model, env, guests, rf_stale_retire, &error);
    for_each(model, env, rf_stale_deleted(model->cluster), rf_stale_retire, &error);
    if (profile_settled(model)) {
        rf_autojson json_t *copies = rf_copy_names_in(model, RF_COPIES_DIR), *histories = rf_history_names(model);
        for_each(model, env, copies, remove_copy, &error);
        for_each(model, env, histories, remove_history, &error);
        for_each(model, env, guests, stop_sending, &error);
        for_each(model, env, guests, acknowledge_failover, &error);
        for_each(model, env, rf_stale_deleted(model->cluster), acknowledge_deletion, &error);
    }
    for_each(model, env, guests, schedule, &error);
    if (!error)
        return 0;
    if (err)
        *err = RF_STEAL(error);
    return -1;
}

static bool as_recorded(const struct rf_node_guest *guest)
{
    const char *wanted = rf_copy_standby(guest),
               *recorded = rf_cluster_entry(guest->node->cluster, guest->asked->name).standby;
    return wanted == recorded || rf_same(wanted, recorded);
}

static enum rf_probe announce_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return as_recorded(arg) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* The synchronization after each run does the work, so that a first copy does not hold the node's lock for hours. */
static int announce_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    if (rf_copy_standby(arg) && rf_replication_refuse_shared(arg, err) < 0)
        return -1;
    rf_step_note(env, "this continues in the background; see 'richtfest status'");
    return 0;
}

static int announce_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)arg;
    (void)err;
    return 0;
}

void rf_replication_plan_add(const rf_node_model *model, rf_plan *plan)
{
    static const struct rf_step_ops ops = {"replicate", announce_probe, announce_apply, announce_verify};
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        const char *name = guest->asked->name, *standby = rf_copy_standby(guest);
        const char *recorded = rf_cluster_entry(model->cluster, name).standby;
        if (!rf_guest_is_local(guest) || (!standby && !recorded))
            continue;
        rf_autofree char *id = rf_format("replicate/%s", name);
        rf_autofree char *title =
            standby ? rf_format("Replicate %s to %s every %s", name, standby, guest->asked->replicate.every)
                    : rf_format("Stop replicating %s", name);
        struct rf_step *step = rf_plan_add(plan, &ops, guest, RF_PHASE_NODE, id, "%s", title);
        step->lane = guest->lane;
        step->independent = true;
        step->done = as_recorded(guest);
        if (recorded && !step->done && !rf_same(recorded, guest->host))
            step->destroys = rf_format("the copy of %s on %s", name, recorded);
    }
}
