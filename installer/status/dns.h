/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The public DNS records that a node needs. */
#pragma once

#include "postinstall/model/node.h"
#include "raid/inventory/machine.h"

/* [{"name", "type", "value"}, …] for the node, its public hostnames and its VPN endpoint; the caller owns it. The
 * addresses come from machine->network, or from the profile if `machine` is NULL. `front`: this node answers HTTPS and
 * VPN. A value is null if the public address is unknown here. */
json_t *rf_document_dns(const rf_node_model *model, const rf_machine *machine, bool front);
