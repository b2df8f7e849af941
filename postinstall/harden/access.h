/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Source restrictions and rate limits for SSH, Cockpit and the cluster's SSH, in an nftables table that only drops.
 *
 * A VPN peer gets its configuration over SSH. VPN-only SSH therefore stays open until a peer is known to work.
 */
#pragma once

#include "postinstall/harden/vpn_only.h"
#include "postinstall/network/ruleset.h"

#define RF_ACCESS_FILE RF_RULESETS_DIR "/richtfest-access.nft"

/* Whether the profile restricts anything. Pure. */
bool rf_access_restricted(const rf_profile *profile);

/* The file as nft reads it, before or after the VPN's first use. The caller frees it. Pure. */
char *rf_access_text(const rf_node_model *model, bool vpn_used);

/* Whether SSH is meant to be VPN-only, but is still open. `root` is "" on a node. */
bool rf_access_deferred(const char *root, const rf_profile *profile);

/* Whether the list admits this address, leaving the VPN and the mesh aside. Pure. */
bool rf_access_lists(const struct rf_sources *from, const char *client);

/* Whether a client with this address reaches a restricted port once `profile` is applied. A VPN peer must keep its key
 * and its address for that. */
bool rf_access_port_admits(const char *root, const rf_profile *profile, const struct rf_admin_port *port,
                           const char *client);

/* The same for SSH, which may stay open while it waits for the VPN. */
bool rf_access_admits(const char *root, const rf_profile *profile, rf_runner *runner, const char *client);

/* Loads or removes the table. Existing connections stay open. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_access;
