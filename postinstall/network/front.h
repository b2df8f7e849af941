/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The front role: the one member that runs Caddy and the VPN. Starting RF_FRONT_UNIT takes the role. */
#pragma once

#include "postinstall/model/node.h"
#include "postinstall/network/service.h"

#define RF_FRONT_UNIT "richtfest-front.service"
#define RF_FRONT_RUN "/run/richtfest-front"        /* exists while the unit is active */
#define RF_FRONT_SWITCHED RF_FRONT_RUN "/switched" /* switch_url has confirmed this node */
#define RF_FRONT_SWITCH_UNIT "richtfest-front-switch.service"

/* The role's units, which every member has. Pure; the caller clears the result. */
struct rf_service rf_front_units(const rf_node_model *model);

/* Whether this node holds the role now. */
bool rf_front_active(const char *root);

/* Whether this node is a cluster member without the role. */
bool rf_front_standby(const rf_node_model *model);

/* Whether this node holds the role and cluster.front.switch_url has not confirmed that yet. */
bool rf_front_switch_pending(const rf_node_model *model);

/* Calls cluster.front.switch_url once, if a switch is pending. */
int rf_front_switch(const rf_node_model *model, rf_error **err);
