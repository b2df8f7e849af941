/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * WireGuard by systemd-networkd: the node and its peers. Keys are made here unless the profile brings a peer's own public one; they lie in the
 * node's state (the node's 0640 for networkd, peers' 0600), and a peer that leaves the profile loses its keys and its way in.
 * What peers may reach is said by postinstall/network/isolation.h.
 */
#pragma once

#include "base/core/digest.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"

#define RF_STATE_VPN                                                                                                   \
    RF_STATE_DIR "/vpn" /* 0750: node.key, PEER.peer, PEER.address, applied (the digest of what is in force) */
#define RF_VPN_NETDEV "/etc/systemd/network/60-richtfest-vpn.netdev"
#define RF_VPN_NETWORK "/etc/systemd/network/60-richtfest-vpn.network"

/* What the profile asks of the VPN, keys that are made here left out. Pure. */
void rf_vpn_digest(const rf_profile *profile, char ret_hex[RF_SHA256_HEX]);

/* The digest of what is in force below `root`; the caller frees it. NULL: nothing. */
char *rf_vpn_applied(const char *root);

/* Makes keys that are missing, writes networkd's files and lets it make the interface anew where something changed (peers reconnect by
 * themselves). Without peers it takes the interface away. Argument: rf_node_model. Repeatable. */
extern const struct rf_step_ops rf_step_vpn;

/* Names the peer that has `address` in the configuration in force, by all that its own configuration depends on: "KEY
 * ADDRESS NODE-ADDRESS PORT". NULL if there is none. The caller frees it. */
char *rf_vpn_peer_in_force(const char *root, const char *address);

/* The same, one per line, for every peer of `profile` that has its key already. The caller frees it. */
char *rf_vpn_peers_kept(const char *root, const rf_profile *profile);

/* The host that peers connect to, an IPv6 address in brackets; the caller frees it. */
char *rf_vpn_endpoint(const rf_node_model *model);

/* A peer's configuration as wg-quick(8) and the apps read it; the caller frees it by rf_free_secret. Where the profile has the peer's
 * public key, its private one is not known here, and a line says so. RF_USAGE for a name that is no peer. */
int rf_vpn_peer_text(const rf_node_model *model, const char *peer, char **ret_text, rf_error **err);

/* Drops revoked keys and the peers of disabled users, and restores those of enabled users, without interrupting the
 * others. Repeatable. */
int rf_vpn_follow_revocations(const rf_node_model *model, rf_runner *runner, rf_error **err);

/* The profile's peer of that name, in any case; or NULL. */
const struct rf_peer *rf_vpn_peer_named(const rf_profile *profile, const char *name, rf_error **err);

/* Records the peer's current key as revoked for good. The step `vpn` replaces a key that the node has generated. */
int rf_vpn_revoke(const rf_node_model *model, const struct rf_peer *peer, rf_error **err);

/* Revokes every key whose private half the node stores, including its own. The step `vpn` replaces them. */
int rf_vpn_revoke_generated(const rf_node_model *model, rf_error **err);

/* The peer's public key, or "" if it has none yet. The caller frees it. */
char *rf_vpn_peer_key(const rf_node_model *model, const struct rf_peer *peer);

/* Whether the node is the peers' DNS server: a public hostname is limited to the VPN, so it must resolve to an address
 * inside the tunnel, and no domain controller answers the peers. Pure. */
bool rf_vpn_uses_node_dns(const rf_node_model *model);
