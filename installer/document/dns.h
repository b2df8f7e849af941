/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The public DNS records that a node needs. */
#pragma once

#include "postinstall/model/node.h"

/* [{"name", "type", "value"}, …] for the node, its public hostnames and its VPN endpoint; the caller owns it. `network`
 * is the state of postinstall/network/net_state.h, or NULL. A value is null if the public address is unknown here. */
json_t *rf_document_dns(const rf_node_model *model, const json_t *network);
