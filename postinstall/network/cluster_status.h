/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cluster's part of the "network" object in `status`. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* On a member, adds "front" and "mesh". A stopped local service, a missing front or an unconfirmed switch makes the
 * network unhealthy; a disconnected peer is a warning. */
void rf_cluster_network_status(const rf_node_model *model, rf_runner *runner, json_t *network);
