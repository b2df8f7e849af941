/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs everything for real, but for cryptsetup: there is no encrypted array here. */
#pragma once

#include "base/run/command.h"
#include "tests/unit/unit.h"

struct vault {
    rf_runner runner;
    rf_runner *real;
    unsigned labelled; /* how often the header was said to be in use */
    bool broken;       /* its header can't be written */
};

static inline int vault_run(rf_runner *runner, const struct rf_command *command, struct rf_result *result,
                            rf_error **err)
{
    struct vault *self = (struct vault *)runner;
    if (strcmp(command->argv[0], "cryptsetup") != 0)
        return rf_run_status(self->real, command, result, err);
    self->labelled += !self->broken;
    *result = (struct rf_result){.status = self->broken, .out = rf_strdup(""), .err = rf_strdup("")};
    return 0;
}

static inline void vault_release(rf_runner *runner)
{
    struct vault *self = (struct vault *)runner;
    rf_runner_free(self->real);
    free(self);
}

/* Freed by rf_runner_free. */
static inline struct vault *vault_new(void)
{
    static const struct rf_runner_ops ops = {"vault", vault_run, vault_release};
    struct vault *self = rf_alloc(sizeof(*self));
    *self = (struct vault){.runner = {&ops}, .real = rf_runner_real()};
    return self;
}
