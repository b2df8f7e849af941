/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/stages.h"

#include "base/core/memory.h"

struct step {
    const struct rf_stage *stage;
    void *job;
};

static int run_step(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct step *step = arg;
    return step->stage->run(step->job, env, err);
}

int rf_stages_run(const struct rf_stage *stages, void *job, const char *guest, struct rf_step_env *env,
                  const char *kill_at, rf_error **err)
{
    static const struct rf_step_ops ops = {"stage", NULL, run_step, NULL};
    size_t count = 0;
    for (; stages[count].id; count++)
        if (env->step && stages[count].run(job, env, err) < 0)
            return -1;
    if (env->step)
        return 0;
    rf_autofree struct step *steps = rf_alloc(count * sizeof(*steps));
    rf_autoplan rf_plan *plan = rf_plan_new();
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *title = rf_replace(stages[i].title, "GUEST", guest);
        steps[i] = (struct step){&stages[i], job};
        rf_plan_add(plan, &ops, &steps[i], RF_PHASE_NODE, stages[i].id, "%s", title);
    }
    return rf_plan_apply(plan, env, &(struct rf_apply_options){.phase = RF_PHASE_NODE, .kill_at = kill_at}, NULL, err);
}
