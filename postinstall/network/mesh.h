/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The WireGuard mesh: one interface per peer, so that ordinary routes decide where a guest's traffic goes. wg-quick
 * manages the interfaces, which keeps them out of networkd's reloads and works on any Debian witness.
 */
#pragma once

#include "postinstall/model/cluster.h"
#include "postinstall/network/service.h"

#define RF_MESH_PREFIX "rfm-" /* followed by the peer's index */
#define RF_MESH_WITNESS "rf-witness"
#define RF_MESH_UNIT "richtfest-mesh.service"
#define RF_MESH_DIR "/etc/wireguard/"

/* The mesh as one host sees it; everything is borrowed. */
struct rf_mesh {
    const rf_profile *profile;
    const rf_cluster *cluster;
    const struct rf_cluster_member *self; /* a member or the witness */
    const char *key_file;
};

/* This node's view. */
struct rf_mesh rf_mesh_of(const rf_profile *profile, const rf_cluster *cluster);

/* The MTU of the tunnels. */
unsigned rf_mesh_mtu(const rf_profile *profile);

/* Whether `text` (may be NULL) has the form of a WireGuard key. */
bool rf_mesh_key_valid(const char *text);

/* The peer with this index (1 to RF_CLUSTER_WITNESS_INDEX) if it gets a tunnel, else NULL. */
const struct rf_cluster_member *rf_mesh_peer(const struct rf_mesh *mesh, unsigned index);

/* The service that holds the host's mesh address, and the tunnel to one peer. Pure; the caller clears them. */
struct rf_service rf_mesh_base(const struct rf_mesh *mesh);
struct rf_service rf_mesh_tunnel(const struct rf_mesh *mesh, const struct rf_cluster_member *peer);

/* As their rf_service counterparts. Applying also removes the tunnels of former peers, and leaves unchanged ones
 * running. A tunnel that fails does not hold up the others. */
bool rf_mesh_recorded(const struct rf_mesh *mesh, const json_t *digests);
bool rf_mesh_applied(const struct rf_mesh *mesh, rf_runner *runner);
int rf_mesh_apply(const struct rf_mesh *mesh, rf_runner *runner, rf_error **err);
