/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Routing between nodes: each node announces its running guests, its DHCP pool and the front role by iBGP. */
#pragma once

#include "postinstall/model/node.h"
#include "postinstall/network/service.h"

#define RF_BIRD_UNIT "bird.service"
#define RF_BIRD_FILE "/etc/bird/bird.conf"
#define RF_ROUTES_UNIT "richtfest-routes.service"
#define RF_ROUTING_SYSCTL "/etc/sysctl.d/61-richtfest-cluster.conf" /* udev applies it to a new bridge */

/* This member's sixteenth of the dynamic half of the guest subnet. */
struct rf_subnet rf_routing_dhcp_pool(const rf_node_model *model);

/* BIRD, and the service that keeps a host route for each running guest. Pure; the caller clears them. */
struct rf_service rf_routing_bird(const rf_node_model *model);
struct rf_service rf_routing_monitor(const rf_node_model *model);
