/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the internet can reach of a node and its guests, for `status`, the web page and the hand-over document. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* [{"service", "guest", "addresses", "ports", "to", "from"}, …], which the caller owns. "service" is a host name or
 * says what listens. "guest" is null for the node's own ports, and "to" unless the guest's port is another. Empty
 * "addresses" are the node's, and an empty "from" is everyone. Pure. */
json_t *rf_exposure(const rf_node_model *model);

/* Adds "links" and "public_problem" to a network status; with `details`, also "exposed" and "dns". */
void rf_exposure_status_add(json_t *network, const rf_node_model *model, rf_runner *runner, bool details);

/* Those members as text. The caller frees it. */
char *rf_exposure_text(const json_t *network);
