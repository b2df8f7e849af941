/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The public DNS records that a node needs. */
#pragma once

#include "postinstall/model/node.h"

/* [{"name", "type", "value"}, …] for the node, its public hostnames, its VPN endpoint and its public guests; the caller
 * owns it. The node's addresses come from `network` (rf_net_state), or from the profile if that is NULL. `front`: this
 * node answers HTTPS and VPN. A value is null if the public address is unknown here. */
json_t *rf_dns_records(const rf_node_model *model, const json_t *network, bool front);
