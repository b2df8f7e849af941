/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The kernel's current addresses and default routes, as ip(8) reports them:
 *
 *   {"addresses": [{"interface": "eth0", "address": "203.0.113.10/32", "dynamic": false, "global": true}],
 *    "default_routes": [{"interface": "eth0", "gateway": "203.0.113.1"}]}
 *
 * Loopback, link-local and tentative addresses are left out, and so are the routes of the other NICs.
 */
#pragma once

#include "base/core/ip.h"
#include "base/core/json.h"
#include "base/run/command.h"

/* NULL if ip(8) fails. The caller owns it. */
json_t *rf_net_state(rf_runner *runner);

/* The first default route of a family on `interface` (NULL: on any); or NULL. Borrowed. */
const json_t *rf_net_default_route(const json_t *state, const char *interface, enum rf_family family);

/* The next address of `interface` (NULL: of any) from *index on, which moves past it; or NULL. Borrowed. */
const json_t *rf_net_next_address(const json_t *state, const char *interface, size_t *index);

/* Whether `interface` (NULL: any) has an address at all, or a public one. */
bool rf_net_has_address(const json_t *state, const char *interface);
bool rf_net_has_public_address(const json_t *state, const char *interface);

/* Whether the route's gateway answers ARP or neighbour discovery; many do not answer ping. Takes up to 3 s. */
bool rf_net_gateway_answers(rf_runner *runner, const json_t *state, const json_t *route);
