/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/steps.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/enable.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/watchdog.h"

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
        if (guest->recipe->tpm)
            rf_profile_problem(profile, problems, key, "the state of a guest's TPM is not replicated; remove `ha`");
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

static int set_stopped(struct rf_ha *ha, const struct rf_replica *replica, bool stopped, rf_error **err)
{
    json_t *change = json_pack("{s:{s:o}}", "ha", "stopped", stopped ? json_true() : json_null());
    if (rf_ha_update_guest(ha->cluster, ha->env->runner, replica, change, false, err) < 0)
        return -1;
    return rf_ha_converge(ha->model, ha->env, err);
}

/* A guest that has left the profile keeps its replicas until it is deleted. */
static int stop_retired(struct rf_ha *ha, rf_error **err)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(ha->cluster, &cursor, &replica);)
        if (rf_ha_same(replica.host, ha->cluster->self->id) && !replica.stopped &&
            !rf_node_guest_named(ha->model, replica.guest) && set_stopped(ha, &replica, true, err) < 0)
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

static bool settled_as_asked(const rf_cluster *cluster, const struct rf_node_guest *guest)
{
    struct rf_replica replica;
    if (!rf_replica_find(cluster, guest->asked->name, &replica))
        return !guest->asked->ha;
    return guest->asked->ha && replica.state == RF_REPLICA_ACTIVE && !replica.stopped;
}

/* The node for the second replica, or NULL and the reason to wait. */
static const char *ready(const struct rf_ha *ha, const struct rf_node_guest *guest, char **ret_why)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    if (rf_stack_started())
        rf_pacemaker_read(ha->env->runner, &pacemaker, NULL);
    const char *peer = rf_protection_choose(ha->cluster, &pacemaker, ha->cluster->self->id, ret_why);
    if (peer && rf_replica_find(ha->cluster, guest->asked->name, &replica))
        peer = rf_replica_peer(&replica, ha->cluster->self->id);
    if (*ret_why || (peer && rf_pacemaker_online(&pacemaker, peer) && rf_guest_settled(guest)))
        return peer;
    *ret_why = rf_strdup(rf_guest_settled(guest) ? "the second node is not online" : "it has not been healthy yet");
    return NULL;
}

static bool ours(const struct rf_ha *ha, const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    return rf_ha_same(rf_cluster_placement(ha->cluster, name), ha->cluster->self->id) &&
           !json_object_get(rf_cluster_guest(ha->cluster, name), "move");
}

static int enable_when_ready(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *why = NULL, *peer = rf_strdup(ready(ha, guest, &why));
    if (peer)
        return rf_ha_enable(ha, guest, peer, err);
    rf_step_note(ha->env, "%s is not protected yet: %s", guest->asked->name, why);
    return 0;
}

/* `ha` is back before its removal was complete, or the guest is back in the profile. */
static int reactivate(struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autofree char *image = rf_ha_image_path("", replica->guest);
    json_t *change = json_pack("{s:{s:s,s:n}}", "ha", "state", rf_replica_state_name(RF_REPLICA_ACTIVE), "stopped");
    if (rf_ha_update_guest(ha->cluster, ha->env->runner, replica, change, false, err) < 0 ||
        rf_remove_file(image, err) < 0)
        return -1;
    return rf_ha_converge(ha->model, ha->env, err);
}

static enum rf_probe guest_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    if (rf_ha_reload(&ha, err) < 0)
        return RF_PROBE_ERROR;
    return settled_as_asked(ha.cluster, guest) || !ours(&ha, guest) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int guest_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    struct rf_replica replica;
    rf_ha_converge(ha.model, env, NULL); /* the step `ha` reports its failures */
    if (rf_ha_reload(&ha, err) < 0)
        return -1;
    const bool found = rf_replica_find(ha.cluster, guest->asked->name, &replica);
    if (found && replica.state == RF_REPLICA_ENABLING && rf_ha_copied("", &replica))
        return rf_ha_enable(&ha, guest, NULL, err);
    if (!guest->asked->ha)
        return rf_ha_disable(&ha, guest->asked->name, err);
    if (found && replica.state != RF_REPLICA_ENABLING)
        return reactivate(&ha, &replica, err);
    return enable_when_ready(&ha, guest, err);
}

static const struct rf_step_ops step_node = {"ha", NULL, node_apply, no_verification};
static const struct rf_step_ops step_guest = {"ha", guest_probe, guest_apply, no_verification};

static bool retired_runs(const rf_node_model *model)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(model->cluster, &cursor, &replica);)
        if (!replica.stopped && !rf_node_guest_named(model, replica.guest))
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

void rf_ha_guest_plan_add(const struct rf_node_guest *guest, rf_plan *plan)
{
    const rf_cluster *cluster = guest->node->cluster;
    if (!cluster || !cluster->leader || settled_as_asked(cluster, guest))
        return;
    rf_autofree char *id = rf_format("ha/%s", guest->asked->name);
    struct rf_step *step =
        rf_plan_add(plan, &step_guest, guest, RF_PHASE_NODE, id, "%s the disk of %s %s; this shuts the guest down once",
                    guest->asked->ha ? "Replicate" : "Copy", guest->asked->name,
                    guest->asked->ha ? "to a second node" : "back to a file");
    step->lane = guest->lane;
    step->independent = true;
}

bool rf_ha_guest_in_transit(const struct rf_node_guest *guest, const json_t *facts)
{
    struct rf_replica replica;
    if (!rf_replica_find(guest->node->cluster, guest->asked->name, &replica))
        return false;
    if (replica.state == RF_REPLICA_ENABLING)
        return json_object_get(fact(facts, "copied"), guest->asked->name);
    return !settled_as_asked(guest->node->cluster, guest);
}

static bool conversion_due(const struct rf_ha *ha)
{
    for (size_t i = 0; i < ha->model->guests_count; i++) {
        const struct rf_node_guest *guest = &ha->model->guests[i];
        rf_autofree char *why = NULL;
        if (!settled_as_asked(ha->cluster, guest) && ours(ha, guest) && (!guest->asked->ha || ready(ha, guest, &why)))
            return true;
    }
    return false;
}

/* After a failure the unit is "activating" and retries with a growing delay of its own. */
int rf_ha_sync_hook(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autoha struct rf_ha ha = {model, env, NULL};
    rf_autofree char *state = NULL;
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
    if (!rf_ha_same(state, "inactive\n"))
        return 0;
    return rf_run_argv(env->runner, RF_ARGV("systemctl", "start", "--no-block", APPLY_UNIT), err);
}
