/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A transfer or failover as a plan, which gives it events, progress and kill points. */
#pragma once

#include "base/run/step.h"

struct rf_stage {
    const char *id;
    const char *title; /* GUEST stands for the guest */
    int (*run)(void *job, struct rf_step_env *env, rf_error **err);
};

/* Runs `stages`, which end with a NULL id, up to the first failure. Inside another step they are part of that one. */
int rf_stages_run(const struct rf_stage *stages, void *job, const char *guest, struct rf_step_env *env,
                  const char *kill_at, rf_error **err);
