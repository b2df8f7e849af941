/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `guest recover` holds while it works on a guest: the cluster's answers, the node and the claim. */
#pragma once

#include "base/run/step.h"
#include "installer/engine/on_node.h"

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

/* Reads the node again. `guest` is NULL after a failure. */
int rf_recovery_reopen(struct rf_recovery *recovery, rf_error **err);

/* Waits for the node lock. */
int rf_recovery_lock(struct rf_lock *ret_lock, rf_error **err);

/* Makes this node the leader if that is the member `off`, which is powered off. With `check`, it only refuses. */
int rf_recovery_lead(rf_runner *runner, const json_t *answers, const char *off, bool check, rf_error **err);
