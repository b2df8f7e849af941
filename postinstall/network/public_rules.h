/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The firewall rules of `guests[].public`. The node holds every public address and translates. In a cluster the front
 * does, and the other members forward without state, so connections survive a move.
 *
 * Each function appends to an nftables text, and is pure. No rule depends on placement or on the holder of the role.
 */
#pragma once

#include "postinstall/model/node.h"

/* The connection mark of forwarded ports, and the packet mark of what must be routed to the front. */
#define RF_PUBLIC_MARK "0x00007267"
#define RF_PUBLIC_TABLE "7267" /* the routing table for that mark */

/* For the node's own input chain; `model` may be NULL. */
void rf_public_rules_input(char **text, const rf_node_model *model);

/* For the guests' table: rules of its forward and NAT chains, which precede the cluster's; and further chains. */
void rf_public_rules_forward(char **text, const rf_node_model *model);
void rf_public_rules_nat(char **text, const rf_node_model *model);
void rf_public_rules_chains(char **text, const rf_node_model *model);

/* Appends the guest's entries to "udp" of the record (postinstall/network/public_network.h). */
void rf_public_udp_forwards(json_t *list, const struct rf_node_guest *guest);
