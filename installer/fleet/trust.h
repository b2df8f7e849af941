/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The fleet's known_hosts, in which each node is listed by its id. */
#pragma once

#include "installer/fleet/inventory.h"

/* The host key that the node presents now, as "TYPE BASE64", without logging in. The caller frees it. */
char *rf_fleet_host_key(const struct rf_fleet *fleet, const struct rf_fleet_node *node, rf_error **err);

/* Records it in the directory's known_hosts, in place of the former keys of the node `id`. */
int rf_fleet_trust(const char *directory, const char *id, const char *key, rf_error **err);

/* Whether that file has a key for the node. */
bool rf_fleet_is_trusted(const char *directory, const char *id);

/* The fleet's directory for a profile: the nearest one above it with a known_hosts of this user, or else its own. The
 * caller frees it. */
char *rf_fleet_directory_of(const char *profile);
