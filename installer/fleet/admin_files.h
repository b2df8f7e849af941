/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The workstation's files when an admin is removed. */
#pragma once

#include "installer/fleet/inventory.h"

/* {FINGERPRINT: true}: the admin's keys in the profiles, on the nodes, and from earlier runs. The caller owns it. */
json_t *rf_fleet_admin_keys(const struct rf_fleet *fleet, const char *name);

/* Remembers those keys. Then deletes the admin from the nodes' profiles and the files that they include, and reads the
 * nodes' `keys` again. Names each file on standard error, with a warning if it cannot be edited. */
int rf_fleet_admin_delete(struct rf_fleet *fleet, const char *name, const json_t *keys, rf_error **err);

/* Whether a profile gives that key to the admin, or with a NULL name, to any. */
bool rf_fleet_admin_owns(const struct rf_fleet *fleet, const char *name, const char *key);

/* Prints each key and its nodes on standard error, because two people may have one name. */
void rf_fleet_admin_preview(const struct rf_fleet *fleet, const char *name, json_t *keys);

/* Fails if a node has an admin `name` with none of the `keys`, who is probably another person. */
int rf_fleet_admin_check_namesakes(const struct rf_fleet *fleet, const char *name, const json_t *keys, rf_error **err);
