/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The content of the hand-over document. Each value is picked by name: the profile may hold tokens in any URL. */
#pragma once

#include "postinstall/model/node.h"
#include "raid/inventory/machine.h"

/* The document as `richtfest handover --json` prints it; the caller owns it. `customer` is UTF-8, or NULL for the
 * node's or cluster's id. The node's addresses come from machine->network. Without `machine` the result is
 * a preview, which has only what the profile determines. */
json_t *rf_document_facts(const rf_node_model *model, const rf_machine *machine, const char *customer);
