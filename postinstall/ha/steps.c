/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/steps.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/enable.h"
#include "postinstall/ha/estimate.h"
#include "postinstall/ha/extend.h"
#include "postinstall/ha/peer.h"
#include "postinstall/ha/power.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/watchdog.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/restoring.h"

#define APPLY_UNIT "richtfest-apply.service"

enum { LANE = RF_LANE_LOCKED - 10 };

static const json_t *fact(const json_t *facts, const char *key)
{
    return json_object_get(json_object_get(facts, "ha"), key);
}

void rf_ha_facts(json_t *facts, const char *root)
{
    rf_autofree char *watchdog = rf_watchdog_find(root, RF_FENCING_WATCHDOG);
    json_t *copied = json_object(), *guest;
    const char *name;
    json_object_foreach(json_object_get(json_object_get(facts, "cluster"), "guests"), name, guest)
    {
        const char *volume = rf_json_string(json_object_get(guest, "ha"), "volume");
        if (volume && rf_ha_copied(root, &(struct rf_replica){.volume = volume}))
            json_object_set_new(copied, name, json_true());
    }
    json_object_set_new(facts, "ha",
                        json_pack("{s:b,s:b,s:o}", "watchdog", watchdog != NULL, "started",
                                  !*root && rf_stack_started(), "copied", copied));
}

/* An unattended run still has to bring the node up; there, only the step `ha` fails for lack of a watchdog. */
void rf_ha_check(const rf_node_model *model, const json_t *facts, rf_problems *problems)
{
    const rf_profile *profile = model->profile;
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_autofree char *key = rf_format("guests[%td].ha", guest->asked - profile->guests);
        if (!guest->asked->ha)
            continue;
        if (profile->cluster.fencing == RF_FENCING_WATCHDOG && json_is_false(fact(facts, "watchdog")) &&
            !model->unattended)
            rf_profile_problem(profile, problems, key, RF_WATCHDOG_MISSING);
    }
}

/* The steps change what is due by themselves, and most wait for other nodes, so there is nothing to verify. */
static int no_verification(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)arg;
    (void)err;
    return 0;
}

/* A guest that has left the profile keeps its replicas until it is deleted. */
static int stop_retired(struct rf_ha *ha, rf_error **err)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(ha->cluster, &cursor, &replica);)
        if (rf_same(replica.host, ha->cluster->self->id) && !replica.left &&
            !rf_node_guest_named(ha->model, replica.guest) &&
            (rf_ha_change(ha, &replica, json_pack("{s:b}", "stopped", true), err) < 0 ||
             rf_ha_converge(ha->model, ha->env, err) < 0))
            return -1;
    return 0;
}

static int node_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autoha struct rf_ha ha = {arg, env, NULL};
    if (rf_ha_converge(ha.model, env, err) < 0 || rf_ha_reload(&ha, err) < 0)
        return -1;
    return stop_retired(&ha, err);
}

/* What the guest's `ha` key and its disks still require. */
enum due {
    DUE_NOTHING,
    DUE_ENABLE,
    DUE_DISABLE,
    DUE_REACTIVATE, /* `ha` is back before its removal was complete, or the guest is back in the profile */
    DUE_START,      /* after `guest shutdown`, or after adding disks */
};

static bool lacks_disks(const struct rf_replica *replica, const struct rf_node_guest *guest)
{
    return replica->adding || (!replica->pool && replica->disks < rf_guest_disk_count(guest));
}

/* Only an administrator's `apply` starts a guest that was shut down, unless the profile had stopped it. */
static enum due due(const rf_cluster *cluster, const struct rf_node_guest *guest, bool unattended)
{
    struct rf_replica replica;
    const bool found = rf_replica_find(cluster, guest->asked->name, &replica);
    if (!guest->asked->ha)
        return found ? DUE_DISABLE : DUE_NOTHING;
    if (!found && guest->asked->state == RF_STATE_STOPPED) /* enabling it would start it */
        return DUE_NOTHING;
    if (!found || replica.state == RF_REPLICA_ENABLING)
        return DUE_ENABLE;
    if (replica.state != RF_REPLICA_ACTIVE || replica.left)
        return DUE_REACTIVATE;
    if (guest->asked->state == RF_STATE_STOPPED)
        return DUE_NOTHING;
    if (replica.shut_down)
        return unattended && !rf_record_exists(rf_guest_record(guest, RF_REC_RETIRED)) ? DUE_NOTHING : DUE_START;
    return lacks_disks(&replica, guest) ? DUE_START : DUE_NOTHING;
}

static enum due due_in(const rf_cluster *cluster, const struct rf_node_guest *guest)
{
    return due(cluster, guest, guest->node->unattended);
}

/* The node for the second replica, or NULL and the reason to wait. */
static const char *ready(const struct rf_ha *ha, const struct rf_node_guest *guest, bool unattended, char **ret_why)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    rf_autoerror rf_error *unfit = NULL;
    struct rf_replica replica;
    if (rf_stack_started())
        rf_pacemaker_read(ha->env->runner, &pacemaker, NULL);
    const char *peer = rf_protection_choose(ha->cluster, &pacemaker, ha->cluster->self->id, ret_why);
    if (!peer)
        return NULL;
    const bool begun = rf_replica_find(ha->cluster, guest->asked->name, &replica);
    if (begun)
        peer = rf_replica_peer(&replica, ha->cluster->self->id);
    else
        peer = rf_ha_fitting_peer(ha->cluster, &pacemaker, guest, peer);
    if (!rf_guest_settled(guest))
        *ret_why = rf_strdup(guest->recipe->fetch.manual ? "it has no system; import or install one"
                                                         : "it has not been healthy yet");
    else if (unattended && !begun && rf_off_was_shut_down(guest)) /* Pacemaker would start it */
        *ret_why = rf_strdup("it was shut down");
    else if (!peer || !rf_pacemaker_online(&pacemaker, peer))
        *ret_why = rf_strdup("the second node is not online");
    else if (rf_ha_require_peer(ha->cluster, guest, peer, &unfit) < 0)
        *ret_why = rf_error_text(unfit);
    return *ret_why ? NULL : peer;
}

static bool ours(const struct rf_ha *ha, const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    return rf_same(rf_cluster_placement(ha->cluster, name), ha->cluster->self->id) &&
           !rf_cluster_entry(ha->cluster, name).move;
}

static int enable_when_ready(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *why = NULL, *peer = rf_strdup(ready(ha, guest, guest->node->unattended, &why));
    if (peer)
        return rf_ha_enable(ha, guest, peer, err);
    rf_step_note(ha->env, "%s is not protected yet: %s", guest->asked->name, why);
    return 0;
}

/* An interrupted removal may have left copies of the disks. */
static int reactivate(struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_replica_disks("", replica, true);
    json_t *change = json_pack("{s:s,s:n}", "state", rf_replica_state_name(RF_REPLICA_ACTIVE), "stopped");
    if (!ha->model->unattended)
        json_object_set_new(change, "shut_down", json_null());
    if (rf_ha_change(ha, replica, change, err) < 0)
        return -1;
    for (size_t i = 0; i < disks.count; i++)
        if (rf_remove_file(disks.items[i].image, err) < 0)
            return -1;
    return rf_ha_converge(ha->model, ha->env, err);
}

static enum rf_probe guest_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    if (rf_ha_reload(&ha, err) < 0)
        return RF_PROBE_ERROR;
    return due_in(ha.cluster, guest) == DUE_NOTHING || !ours(&ha, guest) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int guest_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    const char *name = guest->asked->name;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    struct rf_replica replica;
    rf_ha_converge(ha.model, env, NULL); /* the step `ha` reports its failures */
    if (rf_ha_reload(&ha, err) < 0)
        return -1;
    if (rf_replica_find(ha.cluster, name, &replica) && replica.state == RF_REPLICA_ENABLING &&
        rf_ha_copied("", &replica))
        return rf_ha_enable(&ha, guest, NULL, err);
    switch (due_in(ha.cluster, guest)) {
    case DUE_ENABLE:
        return enable_when_ready(&ha, guest, err);
    case DUE_DISABLE:
        return rf_ha_disable(&ha, name, err);
    case DUE_REACTIVATE:
        return reactivate(&ha, &replica, err);
    case DUE_START:
        return rf_ha_switch_on(&ha, guest, &replica, err);
    default:
        return 0;
    }
}

/* An addition that has begun is finished before anything else happens to the replicas. */
static bool disks_due(const rf_cluster *cluster, const struct rf_node_guest *guest)
{
    struct rf_replica replica;
    return rf_replica_in_use(cluster, guest->asked->name, &replica) && replica.state == RF_REPLICA_ACTIVE &&
           (replica.adding || (due_in(cluster, guest) == DUE_START && lacks_disks(&replica, guest)));
}

static enum rf_probe disks_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    if (rf_ha_reload(&ha, err) < 0)
        return RF_PROBE_ERROR;
    return disks_due(ha.cluster, guest) && ours(&ha, guest) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static int disks_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    struct rf_replica replica;
    if (rf_ha_find(&ha, guest->asked->name, &replica, err) < 0 ||
        rf_ha_require_peer(ha.cluster, guest, rf_replica_peer(&replica, replica.host), err) < 0)
        return -1;
    return rf_ha_extend(&ha, guest, err);
}

static const struct rf_step_ops step_node = {"ha", NULL, node_apply, no_verification};
static const struct rf_step_ops step_guest = {"ha", guest_probe, guest_apply, no_verification};
static const struct rf_step_ops step_disks = {"replicas", disks_probe, disks_apply, no_verification};

static bool retired_runs(const rf_node_model *model)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(model->cluster, &cursor, &replica);)
        if (!replica.left && !rf_node_guest_named(model, replica.guest))
            return true;
    return false;
}

void rf_ha_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    if (!model->cluster || !model->cluster->leader)
        return;
    const bool wanted = rf_stack_wanted(model->profile, model->cluster), started = json_is_true(fact(facts, "started"));
    if (!wanted && !started)
        return;
    struct rf_step *step = rf_plan_add(plan, &step_node, model, RF_PHASE_NODE, "ha",
                                       "%s Corosync, Pacemaker and watchdog fencing", wanted ? "Configure" : "Stop");
    step->lane = LANE;
    step->independent = true;
    step->done = wanted && started && !retired_runs(model);
}

static void add_guest_step(rf_plan *plan, const struct rf_step_ops *ops, const struct rf_node_guest *guest,
                           const char *title)
{
    rf_autofree char *id = rf_format("%s/%s", ops->name, guest->asked->name);
    struct rf_step *step = rf_plan_add(plan, ops, guest, RF_PHASE_NODE, id, "%s", title);
    step->lane = guest->lane;
    step->independent = true;
    step->guard = rf_claim_for_change;
}

void rf_ha_guest_plan_add(const struct rf_node_guest *guest, rf_plan *plan)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name;
    const enum due what = cluster ? due_in(cluster, guest) : DUE_NOTHING;
    rf_autofree char *title = NULL, *pool = rf_location_shared(guest->node->root, name);
    if (what == DUE_ENABLE && (pool || rf_profile_guest_shared(guest->node->profile, guest->asked)))
        title = rf_format("Have Pacemaker restart %s on any member after a failure", name);
    else if (what == DUE_DISABLE && pool)
        title = rf_format("Remove %s from Pacemaker; this shuts the guest down once", name);
    else if (what == DUE_ENABLE)
        title = rf_ha_enable_title(guest);
    else if (what == DUE_DISABLE)
        title = rf_format("Copy the disks of %s back to files; this shuts the guest down once", name);
    else if (what != DUE_NOTHING)
        title = rf_format("Have Pacemaker start %s", name);
    if (title)
        add_guest_step(plan, &step_guest, guest, title);
}

void rf_ha_disks_plan_add(const struct rf_node_guest *guest, rf_plan *plan)
{
    rf_autofree char *title =
        rf_format("Add replicas for the new data disks of %s; this shuts the guest down once", guest->asked->name);
    if (disks_due(guest->node->cluster, guest))
        add_guest_step(plan, &step_disks, guest, title);
}

bool rf_ha_guest_in_transit(const struct rf_node_guest *guest, const json_t *facts)
{
    const enum due what = due_in(guest->node->cluster, guest);
    struct rf_replica replica;
    if (!rf_replica_find(guest->node->cluster, guest->asked->name, &replica))
        return false;
    if (replica.state == RF_REPLICA_ENABLING)
        return json_object_get(fact(facts, "copied"), guest->asked->name);
    return what == DUE_DISABLE || what == DUE_REACTIVATE;
}

bool rf_ha_guest_starts(const struct rf_node_guest *guest)
{
    return due_in(guest->node->cluster, guest) == DUE_START;
}

static bool conversion_due(const struct rf_ha *ha)
{
    for (size_t i = 0; i < ha->model->guests_count; i++) {
        const struct rf_node_guest *guest = &ha->model->guests[i];
        const enum due what = due(ha->cluster, guest, true);
        rf_autofree char *why = NULL;
        if (what != DUE_NOTHING && ours(ha, guest) && !rf_guest_restoring(guest) &&
            (what == DUE_DISABLE || ready(ha, guest, true, &why)))
            return true;
    }
    return false;
}

/* The first sync in a new boot environment precedes the run that configures the mesh, on which Corosync listens. */
static bool awaits_mesh(const rf_node_model *model, rf_runner *runner)
{
    const rf_cluster *cluster = model->cluster;
    rf_autofree char *found = NULL;
    if (!cluster || !cluster->self || cluster->state == RF_CLUSTER_REMOVED || rf_stack_started() ||
        !rf_stack_wanted(model->profile, cluster))
        return false;
    return rf_run_output(runner, RF_ARGV("ip", "address", "show", "to", cluster->self->address), &found, NULL) == 0 &&
           rf_same(found, "");
}

/* After a failure the unit is "activating" and retries with a growing delay of its own. */
int rf_ha_sync_hook(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autoha struct rf_ha ha = {model, env, NULL};
    rf_autofree char *state = NULL;
    if (awaits_mesh(model, env->runner))
        return 0;
    if (rf_ha_converge(model, env, err) < 0)
        return -1;
    if (!model->cluster || !rf_stack_started())
        return 0;
    if (rf_ha_reload(&ha, err) < 0)
        return -1;
    if (!conversion_due(&ha))
        return 0;
    if (rf_run_output(env->runner, RF_ARGV("systemctl", "show", "-P", "ActiveState", APPLY_UNIT), &state, err) < 0)
        return -1;
    if (!rf_same(state, "inactive\n"))
        return 0;
    return rf_run_argv(env->runner, RF_ARGV("systemctl", "start", "--no-block", APPLY_UNIT), err);
}
