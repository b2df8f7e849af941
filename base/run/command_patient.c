/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/memory.h"
#include "base/run/command.h"

struct patient {
    rf_runner runner;
    rf_runner *inner;
};

static int run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    struct rf_command longer = *command;
    if (!longer.seconds)
        longer.seconds = RF_PATIENT_SECONDS;
    return rf_run_status(((struct patient *)runner)->inner, &longer, result, err);
}

static void release(rf_runner *runner)
{
    free(runner);
}

rf_runner *rf_runner_patient(rf_runner *inner)
{
    static const struct rf_runner_ops ops = {"patient", run, release};
    struct patient *self = rf_alloc(sizeof(*self));
    *self = (struct patient){{&ops}, inner};
    return &self->runner;
}
