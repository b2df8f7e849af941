/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Source restrictions and connection rate limits for SSH and Cockpit, in an nftables table that only drops.
 *
 * A VPN peer gets its configuration over SSH. VPN-only SSH therefore stays open until a peer has connected once.
 */
#pragma once

#include "postinstall/network/ruleset.h"

#define RF_ACCESS_FILE RF_RULESETS_DIR "/richtfest-access.nft"
#define RF_ACCESS_VPN_USED RF_STATE_DIR "/vpn-used"

/* Whether the profile restricts anything. Pure. */
bool rf_access_restricted(const rf_profile *profile);

/* The file as nft reads it, before or after the VPN's first use. The caller frees it. Pure. */
char *rf_access_text(const rf_node_model *model, bool vpn_used);

/* Whether SSH is meant to be VPN-only, but is still open. `root` is "" on a node. */
bool rf_access_deferred(const char *root, const rf_profile *profile);

/* Whether an SSH client with this address may connect once `profile` is applied. */
bool rf_access_admits(const char *root, const rf_profile *profile, rf_runner *runner, const char *client);

/* Loads or removes the table. Existing connections stay open. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_access;
