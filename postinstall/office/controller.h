/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Requests to the `account` hook of a domain controller, which may run on another node. */
#pragma once

#include "postinstall/model/node.h"

enum { RF_CONTROLLER_SECONDS = 60 };

/* Takes over `request`, which is NULL if its text was not UTF-8. The caller owns the reply. The error is RF_USAGE if
 * the controller refuses the request; an existing domain takes none. */
json_t *rf_controller_call(const struct rf_node_guest *controller, json_t *request, unsigned seconds, rf_error **err);

/* The same for a question to any guest with that hook, which gives up soon if the guest does not answer. */
json_t *rf_account_ask(const struct rf_node_guest *guest, json_t *request, rf_error **err);

/* {name, key, id, sid, disabled} of the account with the GUID `id` or else that name; either may be NULL. Also works in
 * an existing domain. The error is RF_USAGE if there is no such user. */
json_t *rf_controller_find(const struct rf_node_guest *controller, const char *name, const char *id, rf_error **err);

/* The same with a short timeout, for a command that goes on without the controller. */
json_t *rf_controller_find_quickly(const struct rf_node_guest *controller, const char *name, rf_error **err);
