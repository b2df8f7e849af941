/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The /32 routes to guests on this node's bridge. Routes that an administrator added are left alone. */
#pragma once

#include "base/core/json.h"

/* Adds or removes one route. Repeatable; does nothing while the bridge is absent or down. */
int rf_host_route_set(const char *address, bool present, rf_error **err);

/* Leaves exactly the routes to the addresses that are keys of `wanted`. */
int rf_host_routes_sync(const json_t *wanted, rf_error **err);
