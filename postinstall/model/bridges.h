/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which members can host a guest with a `bridge`. `network.bridges` is not shared, so each member records the names in
 * the bundle: settings.bridges.ID = {NAME: true}. Bridges of the same name are taken to be the same LAN. Pure.
 */
#pragma once

#include "postinstall/model/cluster.h"

/* The merge patch for settings.bridges.ID that records the bridges of `profile`; NULL if the record is current. The
 * caller owns it. */
json_t *rf_cluster_bridges_patch(const rf_cluster *cluster, const rf_profile *profile);

/* Refuses (RF_BAD_MACHINE) unless the guest has no bridge, or the member `node` has recorded it. */
int rf_cluster_require_bridge(const rf_cluster *cluster, const struct rf_guest *guest, const char *node,
                              rf_error **err);
