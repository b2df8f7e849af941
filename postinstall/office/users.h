/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A domain's user accounts, through the `account` hook of its controller, which may run on another node. A change takes
 * effect in the other guests with rf_enforce_everywhere. */
#pragma once

#include "postinstall/model/node.h"

/* The controller of that name, or with NULL the only one. */
const struct rf_node_guest *rf_users_controller(const rf_node_model *model, const char *name, rf_error **err);

/* {"users": [{name, id, sid, given, surname, mail, groups, ou, expires, service, disabled, retired, expired, locked,
 * password_expired}], "groups": [NAME], "pending": [GUEST]}. The caller owns this and the following results. */
json_t *rf_users_list(const struct rf_node_guest *controller, rf_error **err);

/* The names of the domain's guests that lack the latest changes. */
json_t *rf_users_pending(const struct rf_node_guest *controller);

/* Creates all of `users`, or none. `options` has the booleans "import" (skip existing users, create missing groups),
 * "service" and "dry_run". Returns {"created": [{name, password}], "existing": [NAME], "groups": [NAME], "refused":
 * [{index, message}]}; if anything is refused, nothing was created. Here and after a reset, "portal" is the URL at
 * which the password must be changed before it works. */
json_t *rf_users_add(const struct rf_node_guest *controller, const json_t *users, const json_t *options,
                     rf_error **err);

/* Each returns {"name"}, a reset also "password", and any may have a "note". Disabling works without the controller. */
typedef json_t *rf_user_change(const struct rf_node_guest *controller, const char *name, rf_error **err);
rf_user_change rf_user_disable, rf_user_enable, rf_user_reset, rf_user_unlock;

/* Returns the user as listed. `changes` has "values" {given, surname, mail, ou, expires}, of which an empty one is
 * removed, and the lists "groups", "add_groups" and "remove_groups"; all are optional. */
json_t *rf_user_set(const struct rf_node_guest *controller, const char *name, const json_t *changes, rf_error **err);
