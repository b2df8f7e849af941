/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Translates a running system's uplink into the live system's kernel arguments (profiles/uplink_args.h). */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* This system's network: {"links", "inet", "inet6", "resolv", "resolver_routes"}, holding the JSON of `ip address`, the
 * default routes of each family, the text of resolv.conf, and the route to each of its servers. Unreadable members are
 * absent. The caller owns the result. */
json_t *rf_host_network_read(rf_runner *runner);

/* The arguments for the interface with the default route. `reached` is the local address of the SSH connection, or "".
 * RF_BAD_MACHINE if the arguments cannot express the uplink, or would lose that address. Pure. */
int rf_host_network_arguments(const json_t *network, const char *reached, char **ret_arguments, rf_error **err);
