/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/mesh.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/network/vpn_key.h"

#include <string.h>

enum { ETHERNET_MTU = 1500, WIREGUARD_OVERHEAD = 80 };

struct rf_mesh rf_mesh_of(const rf_profile *profile, const rf_cluster *cluster)
{
    return (struct rf_mesh){profile, cluster, cluster->self, RF_CLUSTER_MESH_KEY};
}

unsigned rf_mesh_mtu(const rf_profile *profile)
{
    const unsigned uplink = profile->network.uplink.mtu;
    return (uplink && uplink < ETHERNET_MTU ? uplink : ETHERNET_MTU) - WIREGUARD_OVERHEAD;
}

bool rf_mesh_key_valid(const char *text)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const size_t digits = RF_VPN_KEY - 2;
    return text && strspn(text, base64) == digits && strcmp(text + digits, "=") == 0;
}

const struct rf_cluster_member *rf_mesh_peer(const struct rf_mesh *mesh, unsigned index)
{
    const rf_cluster *cluster = mesh->cluster;
    const struct rf_cluster_member *peer = index == RF_CLUSTER_WITNESS_INDEX ? cluster->witness : NULL;
    for (size_t i = 0; i < cluster->members_count; i++)
        if (cluster->members[i].index == index)
            peer = &cluster->members[i];
    if (cluster->state != RF_CLUSTER_MEMBER || index == mesh->self->index)
        return NULL;
    return peer && rf_mesh_key_valid(peer->mesh_key) ? peer : NULL;
}

/* `prefix`, the name of the interface to this peer, `suffix`. */
static char *tunnel_name(const char *prefix, unsigned index, const char *suffix)
{
    if (index == RF_CLUSTER_WITNESS_INDEX)
        return rf_format("%s" RF_MESH_WITNESS "%s", prefix, suffix);
    return rf_format("%s" RF_MESH_PREFIX "%u%s", prefix, index, suffix);
}

static char *tunnel_path(unsigned index)
{
    return tunnel_name(RF_MESH_DIR, index, ".conf");
}

static char *tunnel_unit(unsigned index)
{
    return tunnel_name("richtfest-mesh@", index, ".service");
}

/* The address on lo outlives every tunnel, so Corosync and DRBD stay bound to it. The unreachable route keeps their
 * plaintext off the uplink while a tunnel is down. */
static char *base_unit_text(const struct rf_mesh *mesh)
{
    return rf_format(RF_GENERATED "[Unit]\n"
                                  "Description=Richtfest: cluster mesh\n"
                                  "After=network.target nftables.service richtfest-unlock.service\n"
                                  "\n[Service]\n"
                                  "Type=oneshot\n"
                                  "RemainAfterExit=yes\n"
                                  "ExecStart=ip address replace %s/32 dev lo\n"
                                  "ExecStart=ip route replace unreachable %s proto kernel\n"
                                  "\n[Install]\n"
                                  "WantedBy=multi-user.target\n",
                     mesh->self->address, mesh->profile->cluster.subnet);
}

/* Retries while the key is locked or the endpoint does not resolve. Before= matters at shutdown: the tunnels must
 * outlast the services that are ordered after the mesh. */
static const char tunnel_template[] =
    RF_GENERATED "[Unit]\n"
                 "Description=Richtfest: cluster tunnel %i\n"
                 "After=network.target nss-lookup.target nftables.service richtfest-unlock.service\n"
                 "Before=" RF_MESH_UNIT "\n"
                 "StartLimitIntervalSec=0\n"
                 "\n[Service]\n"
                 "Type=oneshot\n"
                 "RemainAfterExit=yes\n"
                 "Environment=WG_ENDPOINT_RESOLUTION_RETRIES=2\n"
                 "ExecStart=wg-quick up %i\n"
                 "ExecStopPost=-ip link delete %i\n"
                 "Restart=on-failure\n"
                 "RestartSec=10\n"
                 "\n[Install]\n"
                 "WantedBy=" RF_MESH_UNIT "\n";

struct rf_service rf_mesh_base(const struct rf_mesh *mesh)
{
    struct rf_service service = {.unit = rf_strdup(RF_MESH_UNIT)};
    rf_service_add(&service, RF_UNIT_DIR RF_MESH_UNIT, base_unit_text(mesh));
    rf_service_add(&service, RF_UNIT_DIR "richtfest-mesh@.service", rf_strdup(tunnel_template));
    return service;
}

/* Members accept any source and leave filtering to the firewall, so a changed subnet restarts no tunnel. */
static char *tunnel_text(const struct rf_mesh *mesh, const struct rf_cluster_member *peer)
{
    const bool witness = peer == mesh->cluster->witness || mesh->self == mesh->cluster->witness;
    const bool ipv6 = strchr(peer->endpoint, ':');
    return rf_format(RF_GENERATED "[Interface]\n"
                                  "ListenPort = %u\n"
                                  "MTU = %u\n"
                                  "Table = off\n"
                                  "PostUp = wg set %%i private-key %s\n"
                                  "PostUp = ip address add %s peer %s/32 dev %%i\n"
                                  "\n[Peer]\n"
                                  "PublicKey = %s\n"
                                  "Endpoint = %s%s%s:%u\n"
                                  "AllowedIPs = %s\n"
                                  "PersistentKeepalive = 25\n",
                     RF_CLUSTER_MESH_PORT + peer->index, rf_mesh_mtu(mesh->profile), mesh->key_file,
                     mesh->self->address, peer->address, peer->mesh_key, ipv6 ? "[" : "", peer->endpoint,
                     ipv6 ? "]" : "", RF_CLUSTER_MESH_PORT + mesh->self->index, witness ? peer->address : "0.0.0.0/0");
}

struct rf_service rf_mesh_tunnel(const struct rf_mesh *mesh, const struct rf_cluster_member *peer)
{
    struct rf_service service = {.unit = tunnel_unit(peer->index)};
    rf_autofree char *path = tunnel_path(peer->index);
    rf_service_add(&service, path, tunnel_text(mesh, peer));
    return service;
}

bool rf_mesh_recorded(const struct rf_mesh *mesh, const json_t *digests)
{
    for (unsigned index = 1; index <= RF_CLUSTER_WITNESS_INDEX; index++) {
        const struct rf_cluster_member *peer = rf_mesh_peer(mesh, index);
        rf_autofree char *path = tunnel_path(index);
        rf_autoservice struct rf_service tunnel = peer ? rf_mesh_tunnel(mesh, peer) : (struct rf_service){0};
        if (peer ? !rf_service_recorded(&tunnel, digests) : json_object_get(digests, path) != NULL)
            return false;
    }
    rf_autoservice struct rf_service base = rf_mesh_base(mesh);
    return rf_service_recorded(&base, digests);
}

static bool tunnel_applied(const struct rf_mesh *mesh, unsigned index, rf_runner *runner)
{
    const struct rf_cluster_member *peer = rf_mesh_peer(mesh, index);
    rf_autofree char *path = tunnel_path(index);
    if (!peer)
        return rf_config_file_is(mesh->cluster->root, path, NULL);
    rf_autoservice struct rf_service tunnel = rf_mesh_tunnel(mesh, peer);
    return rf_service_applied(&tunnel, mesh->cluster->root, runner);
}

bool rf_mesh_applied(const struct rf_mesh *mesh, rf_runner *runner)
{
    for (unsigned index = 1; index <= RF_CLUSTER_WITNESS_INDEX; index++)
        if (!tunnel_applied(mesh, index, runner))
            return false;
    rf_autoservice struct rf_service base = rf_mesh_base(mesh);
    return rf_service_applied(&base, mesh->cluster->root, runner);
}

static int apply_tunnel(const struct rf_mesh *mesh, unsigned index, rf_runner *runner, rf_error **err)
{
    const struct rf_cluster_member *peer = rf_mesh_peer(mesh, index);
    const char *root = mesh->cluster->root;
    if (peer) {
        rf_autoservice struct rf_service tunnel = rf_mesh_tunnel(mesh, peer);
        if (rf_service_apply(&tunnel, root, runner, err) < 0)
            return rf_wrap(err, "cannot start the tunnel to %s at %s", peer->id, peer->endpoint);
        return 0;
    }
    rf_autofree char *path = tunnel_path(index), *unit = tunnel_unit(index);
    if (rf_config_file_is(root, path, NULL))
        return 0;
    if (rf_run_service(runner, RF_ARGV("systemctl", "disable", "--quiet", "--now", unit), err) < 0)
        return -1;
    return rf_config_file_set(root, path, NULL, 0, err);
}

int rf_mesh_apply(const struct rf_mesh *mesh, rf_runner *runner, rf_error **err)
{
    rf_autoservice struct rf_service base = rf_mesh_base(mesh);
    const bool member = mesh->cluster->state == RF_CLUSTER_MEMBER;
    int result = member ? rf_service_apply(&base, mesh->cluster->root, runner, err) : 0;
    for (unsigned index = 1; index <= RF_CLUSTER_WITNESS_INDEX; index++)
        if (apply_tunnel(mesh, index, runner, result < 0 ? NULL : err) < 0)
            result = -1;
    return result;
}
