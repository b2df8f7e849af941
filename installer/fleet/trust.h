/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The fleet's known_hosts, in which each node is listed by its id. */
#pragma once

#include "installer/fleet/inventory.h"

/* The host key that the node presents now, as "TYPE BASE64", without logging in. The caller frees it. */
char *rf_fleet_host_key(const struct rf_fleet *fleet, const struct rf_fleet_node *node, rf_error **err);

/* Records it in place of the node's former keys. */
int rf_fleet_trust(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *key, rf_error **err);
