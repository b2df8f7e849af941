/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Emptying a cluster member for maintenance. These functions work on any member and need no node lock. */
#pragma once

#include "base/run/step.h"
#include "postinstall/move/decide.h"

struct rf_drain {
    const char *node;
    struct rf_move_request options; /* for each guest; `guest` and `target` are filled in */
    /* Moves one guest. After RF_BAD_MACHINE the next target is tried. */
    int (*move)(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err);
    bool (*cancelled)(void);
};

/* Records whether `node` is drained, that is, takes no guests. */
int rf_drain_mark(const rf_cluster *cluster, rf_runner *runner, const char *node, bool drained, rf_error **err);

/* Marks the node, moves each of its guests and hands the leadership over. A guest that cannot move does not stop the
 * others; the error names all that remain. Repeatable. */
int rf_drain_run(const rf_cluster *cluster, struct rf_step_env *env, const struct rf_drain *drain, rf_error **err);
