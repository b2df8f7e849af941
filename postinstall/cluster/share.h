/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Shares a secret with the other members through the leader. */
#pragma once

#include "postinstall/cluster/rpc.h"

#define RF_BACKUP_KEYS_VERB "backup-keys"
#define RF_LOGIN_VERB "store-login"

/* Replaces a secret on all members that follow. Returns 1, or 0 if this node is not one of them. Needs the leader. */
int rf_alert_secret_publish(const char *root, rf_runner *runner, const char *channel, const char *secret,
                            rf_error **err);

/* Has the leader store the keys in `directory` as the shared ones, and fetches the result. Without `replace`, it only
 * takes those that it lacks. */
int rf_backup_keys_submit(const rf_cluster *cluster, rf_runner *runner, const char *directory, bool replace,
                          rf_error **err);

/* Has the leader store a login (see rf_login_store), and fetches the result. */
int rf_login_submit(const rf_cluster *cluster, rf_runner *runner, const char *file, const json_t *login,
                    rf_error **err);

/* The leader's side of these two. They return the bundle's version; older leaders return none for a login. */
int rf_verb_backup_keys(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_store_login(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
