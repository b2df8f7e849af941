/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The firewall rules that only cluster members have. Each function appends to an nftables text, and does nothing for a
 * standalone node or a NULL model. No rule depends on membership, placement or the holder of the front role.
 */
#pragma once

#include "postinstall/model/node.h"

/* For the node's own table: rules of its input chain, and further chains. */
void rf_cluster_rules_input(char **text, const rf_node_model *model);
void rf_cluster_rules_node(char **text, const rf_node_model *model);

/* For the guests' table: rules of its forward and NAT chains, and further chains. `vpn_rules` accept what VPN peers
 * may reach. */
void rf_cluster_rules_forward(char **text, const rf_node_model *model);
void rf_cluster_rules_nat(char **text, const rf_node_model *model);
void rf_cluster_rules_guests(char **text, const rf_node_model *model, const char *vpn_rules);

/* Matches TCP segments that cannot open a connection. A node has no connection state for a guest that has just
 * arrived, so replies are accepted by this match instead. */
#define RF_TCP_REPLY "tcp flags & (syn | ack) != syn"
