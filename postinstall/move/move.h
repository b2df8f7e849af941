/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moving a guest to another cluster member. The guest's current host, the source, coordinates. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/move/decide.h"

struct rf_move_options {
    bool (*cancelled)(void);   /* optional; ignored once the target has the guest */
    const char *kill_at;       /* see struct rf_apply_options */
    struct rf_lock *node_lock; /* optional; released before disks are copied, which may take days */
    bool *try_offline;         /* optional; set if a live move was refused, or undone because it did not converge */
};

/* Runs on the source, whose node lock and claim the caller holds. RF_BAD_MACHINE is a refusal: nothing was changed.
 * After any other failure the move has been undone, or rf_move_recover resolves it later; the error says which. */
int rf_move_guest(const rf_node_model *model, struct rf_step_env *env, const struct rf_move_request *request,
                  const struct rf_move_options *options, rf_error **err);

/* Completes or undoes the interrupted moves that this node takes part in. Needs no node lock. */
int rf_move_recover(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
