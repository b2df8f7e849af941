// SPDX-License-Identifier: GPL-3.0-or-later
/* Running a command on another member, with this process's standard streams. */
#pragma once

#include "postinstall/cluster/rpc.h"

#define RF_RUN_VERB "run"
#define RF_RUN_CHECK_VERB "run-check"

/* Replaces this process. `words` follow "richtfest" and end with NULL. Returns only on failure. */
int rf_remote_exec(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                   const char *const *words, rf_error **err);

/* The other side of it. */
int rf_verb_run_check(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_run(const struct rf_rpc_request *request, rf_error **err);
