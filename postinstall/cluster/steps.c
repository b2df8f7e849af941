/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/steps.h"

#include "base/core/memory.h"
#include "postinstall/cluster/publish.h"
#include "postinstall/cluster/state.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/placement.h"

bool rf_cluster_ready(const rf_node_model *model)
{
    return !model->cluster || model->cluster->leader;
}

static enum rf_probe cluster_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    return model->cluster->state == RF_CLUSTER_MEMBER ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int cluster_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    return rf_cluster_problem(model->cluster, err);
}

static const struct rf_step_ops step_cluster = {"cluster", cluster_probe, cluster_apply, NULL};

void rf_cluster_plan_add(const rf_node_model *model, rf_plan *plan)
{
    static const char *const titles[] = {
        [RF_CLUSTER_FOUNDING] = "Found cluster",
        [RF_CLUSTER_JOINING] = "Join cluster",
        [RF_CLUSTER_MEMBER] = "Publish the shared sections and the guests' placement in cluster",
        [RF_CLUSTER_REMOVED] = "Join cluster",
    };
    if (!model->cluster)
        return;
    rf_autojson json_t *patch = model->cluster->state == RF_CLUSTER_MEMBER ? rf_publish_patch(model) : NULL;
    struct rf_step *step = rf_plan_add(plan, &step_cluster, model, RF_PHASE_NODE, "cluster", "%s %s",
                                       titles[model->cluster->state], model->cluster->id);
    if (!rf_cluster_ready(model)) {  /* a wrong uplink may be the cause, and its repair must still run */
        step->lane = RF_LANE_LOCKED; /* free: the plan of a locked node has no such step */
        step->independent = true;
    }
    step->done = patch && !json_object_size(patch);
}

/* Retrying does not bring a lost disk back. */
static int placement_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_guest *guest = arg;
    if (json_object_get(rf_cluster_guest(guest->node->cluster, guest->asked->name), "restore"))
        return rf_fail(err, RF_FAILED, "%s is restored from its backup once the leader answers", guest->asked->name);
    rf_autofree char *why = rf_placement_reason(guest->node, guest->asked->name);
    return rf_fail(err, rf_guest_placement(guest) == RF_GUEST_LOST ? RF_BAD_MACHINE : RF_FAILED, "%s", why);
}

static const struct rf_step_ops step_placement = {"placement", NULL, placement_apply, NULL};

static struct rf_step *add_guest_step(rf_plan *plan, const struct rf_step_ops *ops, const struct rf_node_guest *guest,
                                      const char *title)
{
    rf_autofree char *id = rf_format("%s/%s", ops->name, guest->asked->name);
    struct rf_step *step = rf_plan_add(plan, ops, guest, RF_PHASE_NODE, id, "%s %s", title, guest->asked->name);
    step->lane = guest->lane;
    step->independent = true;
    return step;
}

/* A deleted guest that is still in the profile: only an administrator's `apply` places it again. */
static bool unplaced(const struct rf_node_guest *guest)
{
    const rf_cluster *cluster = guest->node->cluster;
    return cluster && cluster->state == RF_CLUSTER_MEMBER && guest->node->unattended &&
           !rf_cluster_placement(cluster, guest->asked->name);
}

bool rf_placement_planned(const struct rf_node_guest *guest)
{
    return rf_guest_placement(guest) == RF_GUEST_HERE && !unplaced(guest);
}

bool rf_placement_plan_add(const struct rf_node_guest *guest, rf_plan *plan)
{
    const enum rf_placement placement = rf_guest_placement(guest);
    if (placement == RF_GUEST_UNCONFIRMED)
        add_guest_step(plan, &step_placement, guest, "Confirm the placement of");
    if (placement == RF_GUEST_LOST)
        add_guest_step(plan, &step_placement, guest, "Wait for a restored disk of");
    return rf_placement_planned(guest);
}

static enum rf_probe directory_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const struct rf_node_guest *guest = arg;
    return rf_guest_settled(guest) || rf_guest_settled(guest->directory) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* The arrival of the domain controller's records starts another run. */
static int directory_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_guest *guest = arg;
    return rf_fail(err, RF_FAILED, "%s is not provisioned yet on node %s; %s is created automatically afterwards",
                   guest->directory->asked->name, guest->directory->host, guest->asked->name);
}

static const struct rf_step_ops step_directory = {"directory", directory_probe, directory_apply, NULL};

void rf_remote_directory_plan_add(const struct rf_node_guest *guest, bool provisioned, rf_plan *plan)
{
    if (rf_own_controller(guest) && !rf_placement_planned(guest->directory))
        add_guest_step(plan, &step_directory, guest, "Wait for the domain controller of")->done = provisioned;
}
