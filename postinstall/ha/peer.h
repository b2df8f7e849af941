/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a guest requires of the node with its second replica, beyond memory and storage. */
#pragma once

#include "postinstall/ha/pacemaker.h"
#include "postinstall/model/node.h"

/* Fails, with the remedy, if `node` lacks the guest's bridge or runs a release that could not start it. Pure. */
int rf_ha_require_peer(const rf_cluster *cluster, const struct rf_node_guest *guest, const char *node, rf_error **err);

/* `preferred`, unless it fails that check and another online member passes it. Pure. */
const char *rf_ha_fitting_peer(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker,
                               const struct rf_node_guest *guest, const char *preferred);
