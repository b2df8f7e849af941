/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Carries out a choice of `guest recover` (recover_choice.h). One table has the steps, for the plan and for the run. */
#pragma once

#include "base/run/step.h"
#include "installer/engine/on_node.h"

#define RF_RECOVER_VERB "guest-recover"

struct rf_recovery {
    struct rf_step_env *env;
    const struct rf_node_guest *guest; /* of `node`, which is read again before each step */
    json_t *answers;                   /* of rf_cluster_sync; NULL on a standalone node */
    uint64_t promised;                 /* memory for the guests that are planned before this one */
    /* private */
    char *name;
    struct rf_on_node node;
    struct rf_lock claim, alone;
    json_t *choice;
};

/* Fetches the cluster's state. *ret_answers stays NULL on a standalone node. */
int rf_recovery_sync(rf_runner *runner, json_t **ret_answers, rf_error **err);

/* Opens guest `name` in a `recovery` that has only its `env` and `answers`, which it borrows. With `claim`, no transfer
 * or backup overwrites what the administrator is about to choose. */
int rf_recovery_open(struct rf_recovery *recovery, const char *name, bool claim, rf_error **err);
void rf_recovery_close(struct rf_recovery *recovery);
#define rf_autorecovery RF_CLEANUP(rf_recovery_close)

/* Refuses what is known to fail, before anything has changed. */
int rf_recovery_check(const struct rf_recovery *recovery, const json_t *choice, rf_error **err);

/* The same for the pool space of a download that has not begun. */
int rf_recovery_check_space(const struct rf_recovery *recovery, const json_t *choice, rf_error **err);

/* Makes this node the leader if that is the member `off`, which is powered off. With `check`, it only refuses. */
int rf_recovery_lead(rf_runner *runner, const json_t *answers, const char *off, bool check, rf_error **err);

/* A sentence for each step, as an array that the caller owns. */
json_t *rf_recovery_describe(const struct rf_recovery *recovery, const json_t *choice);

/* Runs them, with the claim. It deletes no disk, and can be repeated. */
int rf_recovery_run(struct rf_recovery *recovery, json_t *choice, rf_error **err);

/* Starts the services that follow a recovery: they set the routes, repeat later changes of the profile and enrol the
 * domain's members. They take the node lock for minutes, so call it after the last guest. */
void rf_recovery_follow(const struct rf_recovery *recovery, const json_t *choice);

/* {"choice", "check"}: another member asks this one to check or run a choice whose data is here. */
int rf_recovery_serve(const json_t *args, rf_runner *runner, rf_error **err);
