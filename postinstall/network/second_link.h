/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The NIC of the cluster's second link (network.second_link), which gets this node's second address. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Sorts before the uplink's files, which may match every NIC. */
#define RF_SECOND_LINK_FILE "/etc/systemd/network/14-richtfest-second-link.network"
#define RF_SECOND_LINK_PORT 5406 /* Corosync's UDP port for link 1 */

/* This node's second address, or NULL. Borrowed. */
const char *rf_second_link_address(const rf_profile *profile);

/* The text of RF_SECOND_LINK_FILE; NULL if the profile names no NIC. Pure; the caller frees it. */
char *rf_second_link_text(const rf_profile *profile);

/* Adds the step `second-link` if the file is wanted or present. `files` are the digests of the facts. Pure. */
void rf_second_link_plan_add(const rf_node_model *model, const json_t *files, rf_plan *plan);
