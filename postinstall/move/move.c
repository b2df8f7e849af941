/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/move.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/model/bridges.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/move/failure.h"
#include "postinstall/move/source.h"
#include "postinstall/move/target.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"

#include <string.h>

enum { STAGES_MAX = 16 };

/* A source without a journal was rebuilt, or was killed while the leader recorded its intent. */
static int recover_source(struct rf_move *move, rf_error **err)
{
    json_t *intent = rf_cluster_entry(move->cluster, move->name).move;
    const char *source = rf_json_string(intent, "from");
    if (!move->journal && source && strcmp(source, move->cluster->self->id) == 0)
        move->journal = json_deep_copy(intent);
    if (!move->journal)
        return 0;
    return rf_move_identify(move, move->journal, err) < 0 ? -1 : rf_source_recover(move, err);
}

static int recover_side(const rf_node_model *model, struct rf_step_env *env, const char *name, enum rf_move_side side,
                        bool wait, rf_error **err)
{
    rf_automove struct rf_move move = {.model = model, .env = env, .side = side, .name = name};
    const int opened = rf_move_open(&move, wait, err);
    if (opened <= 0)
        return opened;
    if (side == RF_MOVE_TARGET ? move.journal && rf_target_recover(&move, err) < 0 : recover_source(&move, err) < 0)
        return rf_wrap(err, "cannot resolve the interrupted move of %s", name);
    if (side == RF_MOVE_SOURCE && move.journal && rf_move_placed(&move, move.cluster->self->id))
        rf_move_failure_record(model, name, rf_move_text(&move, "to"), "it was interrupted");
    if (side == RF_MOVE_SOURCE && move.journal)
        rf_step_note(env, "resolved the interrupted move of %s: it is on %s", name,
                     rf_move_placed(&move, move.cluster->self->id) ? move.cluster->self->id
                                                                   : rf_move_text(&move, "to"));
    return 0;
}

int rf_move_recover(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    rf_autojson json_t *incoming = rf_move_journals(model->root, RF_MOVE_TARGET);
    rf_autojson json_t *outgoing = rf_move_journals(model->root, RF_MOVE_SOURCE);
    const char *name;
    json_t *entry;
    int outcome = 0;
    json_object_foreach(json_object_get(model->cluster->shared, "guests"), name, entry)
    {
        if (rf_guest_entry_of(entry).move)
            json_object_set(outgoing, name, json_true());
    }
    json_object_foreach(incoming, name, entry)
    {
        outcome |= recover_side(model, env, name, RF_MOVE_TARGET, false, outcome ? NULL : err);
    }
    json_object_foreach(outgoing, name, entry)
    {
        outcome |= recover_side(model, env, name, RF_MOVE_SOURCE, false, outcome ? NULL : err);
    }
    return outcome;
}

/* It would stay behind, and get in the way of the guest's return. */
static int refuse_stray_disks(const struct rf_move *move, size_t count, rf_error **err)
{
    for (size_t i = count; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *disk = rf_move_disk(move, i);
        if (rf_exists(disk))
            return rf_fail(err, RF_BAD_MACHINE, "%s is not in the `data_disks` of %s; add it again, or remove the file",
                           disk, move->name);
    }
    return 0;
}

/* After a move to a third node, the recorded standby is a former one: transfers go to the profile's. */
static bool has_standby_copy(const struct rf_move *move, const struct rf_node_guest *guest)
{
    const char *standby = rf_cluster_entry(move->cluster, move->name).standby;
    const char *wanted = guest->asked->replicate.to;
    return wanted && standby && strcmp(standby, move->request->target) == 0 &&
           (strcmp(wanted, standby) == 0 || strcmp(wanted, guest->host) == 0);
}

/* libvirt forgets its snapshots when a guest is undefined, but the images keep them. */
static char *stored_snapshots(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const char *images[RF_GUEST_DISKS_MAX + 1] = {0};
    for (size_t i = 0; i < disks.count; i++)
        images[i] = disks.items[i].image;
    return rf_snapshot_names_in(images);
}

/* *ret_pools is NULL if only the main pools are involved. */
static int choose_pools(const struct rf_move *move, const struct rf_node_guest *guest, json_t **ret_pools,
                        rf_error **err)
{
    const struct rf_move_request *request = move->request;
    rf_autojson json_t *pools = json_array();
    if (request->disk > rf_guest_disk_count(guest))
        return rf_fail(err, RF_BAD_MACHINE, "%s has no disk %zu", move->name, request->disk);
    if (!rf_location_pooled(move->model->root, move->name) && strcmp(request->pool ?: RF_MAIN_POOL, RF_MAIN_POOL) == 0)
        return 0;
    const struct rf_pool *wanted = request->pool ? rf_profile_pool(move->model->profile, request->pool) : NULL;
    if (wanted && wanted->shared)
        return rf_fail(err, RF_BAD_MACHINE, "%s is a shared pool; change its node and its pool one at a time",
                       wanted->name);
    if (guest->asked->ha || rf_guest_placement(guest) == RF_GUEST_HA)
        return rf_fail(err, RF_BAD_MACHINE, "%s is highly available, and DRBD replicates only the pool main",
                       move->name);
    if (!rf_cluster_all_support(move->cluster, RF_CLUSTER_LEVEL_2))
        return rf_fail(err, RF_BAD_MACHINE, "a member runs a Richtfest without pools; upgrade it first");
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *present = rf_location_of(move->model->root, move->name, i);
        const bool meant = request->pool && (!request->disk || request->disk == i + 1);
        json_array_append_new(pools, json_string(meant ? request->pool : present));
    }
    *ret_pools = RF_STEAL(pools);
    return 0;
}

static int check_shared(const struct rf_move *move, const struct rf_node_guest *guest, const char *pool, rf_error **err)
{
    rf_autojson json_t *record = rf_owner_describe(guest, pool);
    if (strcmp(move->request->pool ?: pool, pool) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "it is in the shared pool %s; change its node and its pool one at a time",
                       pool);
    if (!record)
        return rf_fail(err, RF_BAD_MACHINE,
                       "only some of its disks are in the shared pool; run 'richtfest guest move %s --pool %s' first",
                       move->name, pool);
    return rf_sharing_publish(guest, move->env->runner, err);
}

/* Chooses the variant and drafts the journal. */
static int draft(struct rf_move *move, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(move->model, move->name);
    struct rf_domain_status status;
    char id[RF_UUID_TEXT];
    rf_autojson json_t *pools = NULL;
    rf_autofree char *shared = rf_location_shared(move->model->root, move->name);
    if (!guest)
        return rf_fail(err, RF_BAD_MACHINE, "%s is not in the profile; add it again, or delete it", move->name);
    if ((shared ? check_shared(move, guest, shared, err) : choose_pools(move, guest, &pools, err)) < 0 ||
        rf_cluster_require_bridge(move->cluster, guest->asked, move->request->target, err) < 0 ||
        refuse_stray_disks(move, rf_guest_disk_count(guest), err) < 0)
        return -1;
    const bool settled = rf_guest_settled(guest);
    rf_autojson json_t *definition = settled ? rf_definition_read(move->model->libvirt, move->name, err) : NULL;
    if ((settled && !definition) || rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    rf_autofree char *snapshots = rf_definition_snapshots(definition, false) ?: stored_snapshots(guest);
    rf_autofree char *iso = rf_node_installer_path(move->model, move->name);
    rf_autofirmware struct rf_firmware firmware = rf_definition_firmware(move->model->root, definition);
    const struct rf_move_subject subject = {
        .data_disks = rf_guest_disk_count(guest) > 1,
        .iso = rf_exists(iso),
        .settled = settled,
        .tpm = firmware.tpm != NULL,
        .old_target = !rf_cluster_member_supports(move->cluster, move->request->target, RF_CLUSTER_LEVEL_1),
        .standby = !pools && has_standby_copy(move, guest), /* the copy is in the main pool */
        .replicated = rf_cluster_entry(move->cluster, move->name).ha != NULL,
        .pooled = shared != NULL,
        .active = status.active,
        .running = status.running,
        .snapshots = snapshots,
    };
    move->try_offline = status.running && !move->request->offline;
    const int kind = rf_move_choose(move->request, &subject, err);
    if (kind < 0)
        return -1;
    if (kind == RF_MOVE_LIVE && subject.standby)
        rf_step_note(move->env, "%s has a copy of %s: --offline would send only the last increment",
                     move->request->target, move->name);
    if (pools && has_standby_copy(move, guest))
        rf_step_note(move->env,
                     "warning: a guest in a pool cannot use its copy on %s, so all data of %s is sent%s, and again "
                     "afterwards for a new copy",
                     move->request->target, move->name,
                     status.active && move->request->offline ? " while it is off" : "");
    rf_uuid_random(id);
    move->ops = rf_move_variant(kind);
    move->journal =
        json_pack("{s:s,s:s,s:s,s:s,s:b,s:i,s:O,s:O*,s:s*}", "id", id, "from", move->cluster->self->id, "to",
                  move->request->target, "kind", move->ops->kind, "running", status.active, "disks",
                  (int)rf_guest_disk_count(guest), "definition", definition, "pools", pools, "pool", shared);
    return 0;
}

static int admit(struct rf_move *move, rf_error **err)
{
    if (rf_move_check_request(move->cluster, move->request, err) < 0 ||
        rf_require(move->model, move->name, RF_DO_MOVE, err) < 0)
        return -1;
    if (move->journal || !rf_move_placed(move, move->cluster->self->id))
        return rf_fail(err, RF_BAD_MACHINE, "%s has been moved in the meantime; try again", move->name);
    return draft(move, err) < 0 ? -1 : rf_source_check(move, err);
}

/* The records go first: they are what tells the target that the guest must not be created again, and whether its
 * own copy has writes that the guest lacks. */
static int record(struct rf_move *move, rf_error **err)
{
    if (rf_damage_check_if_suspect(move->model, move->env->runner, move->name, err) < 0 ||
        rf_cluster_share(move->cluster, move->env->runner, err) < 0 ||
        rf_move_note(move, "released", json_false(), err) < 0 || rf_move_announce(move, err) < 0)
        return -1;
    /* From here on the intent keeps other commands off the guest, as it does on the target. A replicated move is short,
     * and must not meet a restart of the HA stack. */
    if (move->node_lock && !move->ops->shared)
        rf_lock_release(move->node_lock);
    return 0;
}

struct step {
    struct rf_move *move;
    const struct rf_move_stage *stage;
};

static int run_step(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct step *step = arg;
    struct rf_step_env *outer = step->move->env;
    step->move->env = env;
    const int outcome = step->stage->run(step->move, err);
    step->move->env = outer;
    return outcome;
}

static void add_step(rf_plan *plan, const struct step *step)
{
    static const struct rf_step_ops ops = {"move", NULL, run_step, NULL};
    rf_autofree char *id = rf_format("move/%s", step->stage->id);
    rf_autofree char *named = rf_replace(step->stage->title, "GUEST", step->move->name);
    rf_autofree char *title = rf_replace(named, "NODE", step->move->request->target);
    rf_plan_add(plan, &ops, step, RF_PHASE_NODE, id, "%s", title);
}

static int run_stages(struct rf_move *move, const char *kill_at, rf_error **err)
{
    static const struct rf_move_stage first = {"record", "Record the move of GUEST to NODE", record};
    struct step steps[STAGES_MAX] = {{move, &first}};
    struct rf_step_env env = *move->env;
    rf_autoplan rf_plan *plan = rf_plan_new();
    add_step(plan, &steps[0]);
    for (size_t i = 1; i < STAGES_MAX && move->ops->stages[i - 1].id; i++) {
        steps[i] = (struct step){move, &move->ops->stages[i - 1]};
        add_step(plan, &steps[i]);
    }
    return rf_plan_apply(plan, &env, &(struct rf_apply_options){.phase = RF_PHASE_NODE, .kill_at = kill_at}, NULL, err);
}

static int resolve(struct rf_move *move, const rf_error *failure, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *cause = rf_error_text(failure);
    const bool cancelled = move->cancelled && move->cancelled();
    move->cancelled = NULL;
    if (rf_move_reload(move, &error) < 0 || rf_source_recover(move, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        return rf_fail(err, RF_FAILED, "%s; the move is unfinished (%s); 'richtfest cluster sync' retries every minute",
                       cause, why);
    }
    if (rf_move_placed(move, move->request->target))
        return 0;
    if (!cancelled)
        rf_move_failure_record(move->model, move->name, move->request->target, cause);
    return rf_fail(err, rf_error_code(failure), "%s; %s stays on %s", cause, move->name,
                   rf_cluster_placement(move->cluster, move->name));
}

static int admit_and_run(struct rf_move *move, const char *kill_at, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    const char *target = move->request->target;
    if (admit(move, &error) < 0)
        return rf_fail_from(err, RF_BAD_MACHINE, error, "cannot move %s to %s", move->name, target);
    move->try_offline = false;
    if (run_stages(move, kill_at, &error) < 0 && resolve(move, error, err) < 0)
        return -1;
    rf_move_failure_forget(move->model, move->name, NULL);
    if (*rf_move_text(move, "not_started"))
        return rf_fail(err, RF_FAILED, "%s is on %s now, but is not running: %s", move->name, target,
                       rf_move_text(move, "not_started"));
    return 0;
}

int rf_move_guest(const rf_node_model *model, struct rf_step_env *env, const struct rf_move_request *request,
                  const struct rf_move_options *options, rf_error **err)
{
    struct rf_move_request limited = *request;
    if (!limited.bandwidth)
        limited.bandwidth = model->profile->cluster.bandwidth;
    rf_automove struct rf_move move = {.model = model,
                                       .env = env,
                                       .name = request->guest,
                                       .request = &limited,
                                       .cancelled = options->cancelled,
                                       .node_lock = options->node_lock};
    if (recover_side(model, env, move.name, RF_MOVE_TARGET, true, err) < 0 ||
        recover_side(model, env, move.name, RF_MOVE_SOURCE, true, err) < 0 || rf_move_open(&move, true, err) < 0)
        return -1;
    if (rf_move_placed(&move, request->target))
        return 0;
    if (rf_record_exists(rf_record(model->root, RF_REC_POOL_MOVE, move.name)))
        return rf_fail(err, RF_BAD_MACHINE, "a move of %s to another pool is unfinished; run 'richtfest apply --node'",
                       move.name);
    const int outcome = admit_and_run(&move, options->kill_at, err);
    if (options->try_offline)
        *options->try_offline = outcome < 0 && move.try_offline;
    return outcome;
}
