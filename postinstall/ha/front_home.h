/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The front role's home: the node that DNS names. Without cluster.front.switch_url nothing redirects clients, so
 * Pacemaker returns the role to that node whenever it can. With it, the home lasts only until the role has arrived.
 */
#pragma once

#include "postinstall/ha/context.h"
#include "postinstall/ha/pacemaker.h"

#define RF_FRONT_HOME "front_home" /* in the bundle's settings */

/* The home if clients can reach the role only there; else NULL. Pure. */
const struct rf_cluster_member *rf_front_home(const rf_node_model *model);

/* Records this node, which is the leader, as the home. Does nothing without high availability. */
int rf_front_home_claim(const rf_cluster *cluster, rf_runner *runner, rf_error **err);

/* Records a home if one is needed, and keeps Pacemaker's preference in line with it. Any member may call it. */
int rf_front_home_follow(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, rf_error **err);
