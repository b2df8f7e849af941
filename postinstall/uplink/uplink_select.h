/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Selects the uplink among several NICs when the profile names none. A static configuration is tried on one NIC after
 * the other until its gateway answers. With DHCP, a NIC with a public address goes before one with a private address.
 */
#pragma once

#include "postinstall/uplink/uplink_activate.h"

/* Whether there is anything to select: the files are automatic, and name a NIC or match more than one. */
bool rf_uplink_needs_selection(const rf_node_model *node, const struct rf_uplink_files *files);

/* Activates `files`, pinned to the NIC on which the gateway answers; a NIC that they are pinned to is tried first.
 * `stay`: that NIC is known to be the uplink, so a private lease on another NIC is no substitute.
 * RF_BAD_MACHINE after about rf_gateway_seconds() if there is none: the best candidate then stays active. */
int rf_uplink_select(rf_runner *runner, const rf_node_model *node, struct rf_uplink_files *files, bool stay,
                     rf_error **err);
