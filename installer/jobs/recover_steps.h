/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Carries out a choice of `guest recover` (recover_choice.h). One table has the steps, for the plan and for the run. */
#pragma once

#include "installer/jobs/recover_context.h"

#define RF_RECOVER_VERB "guest-recover"

/* Refuses what is known to fail, before anything has changed. */
int rf_recovery_check(const struct rf_recovery *recovery, const json_t *choice, rf_error **err);

/* The same for the pool space of a download that has not begun. */
int rf_recovery_check_space(const struct rf_recovery *recovery, const json_t *choice, rf_error **err);

/* A sentence for each step, as an array that the caller owns. */
json_t *rf_recovery_describe(const struct rf_recovery *recovery, const json_t *choice);

/* Runs them, with the claim. It deletes no disk, and can be repeated. */
int rf_recovery_run(struct rf_recovery *recovery, json_t *choice, rf_error **err);

/* Starts the services that follow a recovery: they set the routes, repeat later changes of the profile and enrol the
 * domain's members. They take the node lock for minutes, so call it after the last guest. */
void rf_recovery_follow(const struct rf_recovery *recovery, const json_t *choice);

/* {"choice", "check"}: another member asks this one to check or run a choice whose data is here. */
int rf_recovery_serve(const json_t *args, rf_runner *runner, rf_error **err);
