/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's own access to an existing Active Directory. No guest gets this account. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* The file and the account of its login (postinstall/model/logins.h). The caller owns them. */
char *rf_existing_login_file(const struct rf_node_guest *controller);
json_t *rf_existing_account(const struct rf_node_guest *controller);

/* Fails unless the password works and the account may create accounts in its OU. */
int rf_existing_test_login(rf_runner *runner, const struct rf_node_guest *controller, const char *password,
                           rf_error **err);

/* Serves a request of rf_enrol_request, and creates the member's probe accounts. Repeatable. */
int rf_existing_enrol(struct rf_step_env *env, const struct rf_node_guest *member, const json_t *request,
                      rf_error **err);

/* Serves the account hook's request `find`. The error is RF_USAGE if there is no such user. The caller owns the
 * reply. */
json_t *rf_existing_find(rf_runner *runner, const struct rf_node_guest *controller, const json_t *request,
                         rf_error **err);
