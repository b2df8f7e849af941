/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/locked.h"

#include "base/core/private.h"

static enum rf_probe locked_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    return rf_private_locked(model->root) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

/* `richtfest unlock` begins the run anew, with everything in its plan. */
static int locked_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    return rf_private_there(model->root, err);
}

const struct rf_step_ops rf_step_locked = {"locked", locked_probe, locked_apply, NULL};

void rf_locked_plan_add(const rf_node_model *model, rf_plan *plan)
{
    struct rf_step *step = rf_plan_add(plan, &rf_step_locked, model, RF_PHASE_NODE, "locked",
                                       "Wait for the encrypted disks: guests, public hostnames and the VPN need them");
    step->lane = RF_LANE_LOCKED;
    step->independent = true;
}
