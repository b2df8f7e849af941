/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Firewall rules by which guests reach servers outside the node: the controller of an existing domain, which the other
 * nodes reach too, and the old file server of an import. */
#pragma once

#include "postinstall/model/node.h"

/* Append to the chains `forward`, after the check of the guests' addresses, and `postrouting`. Pure. */
void rf_directory_rules_forward(char **text, const rf_node_model *model);
void rf_directory_rules_nat(char **text, const rf_node_model *model);
