/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value formats of the uplink and the HTTP proxy, shared by the profile and the kernel arguments. */
#pragma once

#include "profiles/schema/schema.h"

enum { RF_MTU_MIN = 1280, RF_MTU_MAX = 9216, RF_VLAN_MAX = 4094 };

extern const struct rf_pattern rf_pattern_uplink_address;  /* "dhcp", "none" or IPv4 with its prefix length */
extern const struct rf_pattern rf_pattern_uplink_address6; /* "auto", "none" or IPv6 with its prefix length */
extern const struct rf_pattern rf_pattern_ip;              /* either family, without a prefix length */
extern const struct rf_pattern rf_pattern_extra_address;   /* either family, the prefix length is optional */
extern const struct rf_pattern rf_pattern_node_endpoint;
extern const struct rf_pattern rf_pattern_time_server;
extern const struct rf_pattern rf_pattern_proxy;
extern const struct rf_pattern rf_pattern_no_proxy;
extern const struct rf_pattern rf_pattern_link, rf_pattern_link_address;
extern const struct rf_pattern rf_pattern_public_address, rf_pattern_public_address6;

/* The value of each is the kernel's number for the mode or hash policy. */
extern const struct rf_choice rf_bond_modes[], rf_bond_hashes[];
