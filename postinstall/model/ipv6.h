/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guests' IPv6 network: a unique local /64 (RFC 4193) that derives from the node's or cluster's id. All pure. */
#pragma once

#include "postinstall/model/node.h"

#define RF_GUEST_GATEWAY6 "fe80::1" /* the same on every cluster member */

/* "fd12:3456:789a::/64"; and the node's address in it, with that length. The caller frees them. */
char *rf_guest_network6(const rf_node_model *model);
char *rf_node_address6(const rf_node_model *model);

/* The guest's address, which follows its IPv4 address; NULL without `ipv6`. The caller frees it. */
char *rf_guest_address6(const struct rf_node_guest *guest);
