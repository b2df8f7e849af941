/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a cluster member does every minute and after each change of the bundle. */
#pragma once

#include "base/run/command.h"

/* Shows and frees an error, and returns its exit status. */
typedef int rf_sync_say(rf_error *error);

/* Exchanges the shared state, then follows it. Continues after a failure; returns the exit status of the first. */
int rf_sync_node(rf_runner *runner, rf_sync_say *say);

struct rf_sync {
    const char *root; /* "" on a node */
    rf_runner *runner;
    rf_sync_say *say;
    int code; /* the exit status of the first failure */
};

/* Runs `hooks` until they fail or the bundle stays the same, then starts `apply` if the plan is affected. */
void rf_sync_follow(struct rf_sync *sync, void (*hooks)(struct rf_sync *sync));
