/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The firewall rules of guests with `ipv6`. Each function appends to an nftables text, and is pure. */
#pragma once

#include "postinstall/model/node.h"

/* For the node's chain of what guests may send to it; `model` may be NULL. */
void rf_ipv6_rules_input(char **text, const rf_node_model *model);

/* For the guests' forward and NAT chains, and for the bridge's chain of what a guest's port may send. */
void rf_ipv6_rules_forward(char **text, const rf_node_model *model);
void rf_ipv6_rules_nat(char **text, const rf_node_model *model);
void rf_ipv6_rules_port(char **text, const rf_node_model *model);
