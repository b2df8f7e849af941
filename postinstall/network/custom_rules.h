/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An administrator's own files in RF_RULESETS_DIR. A faulty one must not take the node's firewall with it. */
#pragma once

#include "postinstall/network/ruleset.h"

/* Loads the firewall, leaving out faulty files; nftables.service runs it too. */
#define RF_FIREWALL_LOADER "/usr/lib/richtfest/load-firewall"

/* Whether there are any below `root`. */
bool rf_custom_rules_exist(const char *root);

/* Changes nothing, and fails while the loader leaves a file out. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_custom_rules;
