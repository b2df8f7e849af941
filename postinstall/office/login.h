/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stores a login (postinstall/model/logins.h) for the whole cluster. */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/model/logins.h"

#define RF_LOGIN_VERB "store-login"

/* In a cluster, through the leader. */
int rf_login_set(const rf_node_model *model, rf_runner *runner, const char *file, const json_t *account,
                 const char *password, rf_error **err);

/* The leader's side. */
int rf_verb_store_login(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
