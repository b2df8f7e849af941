/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps a host route for each guest whose CPUs run on this node. It follows events because libvirt's "started" hook
 * fires when an incoming migration begins, long before the guest arrives.
 */
#pragma once

#include "base/core/json.h"

/* `addresses` maps guest names to addresses. Blocks until libvirt goes away, then fails and leaves the routes in place. */
int rf_route_monitor(const char *uri, const json_t *addresses, rf_error **err);
