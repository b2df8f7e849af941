// SPDX-License-Identifier: GPL-3.0-or-later
/* Members exchange their staff passwords directly, so that one can be revoked without a leader or a majority. */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/node.h"

#define RF_STAFF_VERB "staff-passwords"

/* Both sides keep the newer ones. Returns the answers of rf_rpc_all, which the caller owns; NULL on a local failure. */
json_t *rf_staff_exchange(const rf_cluster *cluster, rf_runner *runner, rf_error **err);
int rf_verb_staff_passwords(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* The same as a hook of the synchronization, if the profile has staff. */
int rf_staff_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
