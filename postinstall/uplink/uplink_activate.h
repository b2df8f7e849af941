/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Puts a set of uplink files into effect, and checks the result. The live system and the node both use it. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"
#include "postinstall/uplink/uplink_files.h"

/* The live system runs networkd without D-Bus; its init leaves the process ID here. */
#define RF_LIVE_NETWORKD_PID "/run/networkd.pid"

/* How long a gateway may take to answer: 60 s, which covers spanning tree and LACP, or RICHTFEST_GATEWAY_SECONDS. */
double rf_gateway_seconds(void);

/* Writes the files, deletes the virtual interfaces that they change, and reloads networkd. Of `node`, here and below,
 * only the root is used. */
int rf_uplink_activate(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files,
                       rf_error **err);

/* The families (enum rf_family) among `families` whose addresses are in effect and whose gateway answers. */
unsigned rf_uplink_reachable(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files,
                             unsigned families);

/* Waits until all `required` families are reachable, or with 0 any one. RF_BAD_MACHINE names what is missing. */
int rf_uplink_wait(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files, unsigned required,
                   double seconds, rf_error **err);

/* Whether the uplink's interface has an address, with or without a gateway. */
bool rf_uplink_has_address(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files);
