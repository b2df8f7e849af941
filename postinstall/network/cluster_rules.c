/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/cluster_rules.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/second_link.h"
#include "postinstall/network/vpn_sites.h"
#include "postinstall/storage/ceph_client.h"

enum { TCP_IP_HEADERS = 40 };

#define BRIDGE "\"" RF_NETWORK_BRIDGE "\""
#define VPN "\"" RF_VPN_INTERFACE "\""
#define MESH "\"" RF_MESH_PREFIX "*\""
#define WITNESS "\"" RF_MESH_WITNESS "\""
#define PROXY_PORTS "61000-65535" /* above the kernel's ephemeral range */
#define DRBD_PORTS "7800-8055"

static bool clustered(const rf_node_model *model)
{
    return model && model->cluster && model->profile->cluster.id;
}

/* Corosync encrypts and authenticates this link itself. */
static void append_second_link(char **text, const rf_profile *profile)
{
    const char *own = rf_second_link_address(profile);
    for (size_t i = 0; own && i < profile->cluster.nodes_count; i++) {
        const char *other = profile->cluster.nodes[i].second_address;
        if (other && other != own)
            rf_append(text, "        ip saddr %s ip daddr %s udp dport %u accept comment \"second link\"\n", other, own,
                      RF_SECOND_LINK_PORT);
    }
}

void rf_cluster_rules_input(char **text, const rf_node_model *model)
{
    if (!clustered(model))
        return;
    rf_append(text,
              "        iifname " MESH " goto mesh\n"
              "        iifname " WITNESS " drop\n"
              "        tcp dport %u accept comment \"cluster SSH\"\n"
              "        udp dport %u-%u accept comment \"cluster mesh\"\n",
              RF_CLUSTER_SSH_PORT, RF_CLUSTER_MESH_PORT + 1, RF_CLUSTER_MESH_PORT + RF_CLUSTER_WITNESS_INDEX);
    append_second_link(text, model->profile);
}

/* Mesh addresses are trusted, so forged ones are dropped before connection tracking, input and forwarding. */
void rf_cluster_rules_node(char **text, const rf_node_model *model)
{
    if (!clustered(model))
        return;
    const char *mesh = model->profile->cluster.subnet;
    rf_append(text,
              "\n    chain mesh {\n"
              "        ip saddr %s accept\n"
              "        ip daddr %s tcp dport { 80, 443 } accept comment \"front\"\n"
              "        drop\n"
              "    }\n\n"
              "    chain mesh_sources {\n"
              "        type filter hook prerouting priority raw; policy accept;\n"
              "        ip saddr %s iifname != { \"lo\", " WITNESS " } iifname != " MESH " drop\n"
              "    }\n\n"
              "    chain output {\n"
              "        type filter hook output priority filter; policy accept;\n"
              "        ip daddr %s tcp dport " DRBD_PORTS " meta skuid != 0 reject with tcp reset comment \"DRBD\"\n",
              mesh, model->cluster->front_address, mesh, mesh);
    rf_autofree char *ceph = rf_format("%s" RF_CEPH_RUN, model->root ?: ""); /* a removed pool's runs until a reboot */
    if (rf_profile_own_ceph(model->profile) || rf_exists(ceph))
        rf_append(text,
                  "        ip daddr %s tcp dport { %u, 6800-%u } meta skuid != { 0, %u } reject with tcp reset comment "
                  "\"Ceph\"\n",
                  mesh, RF_CEPH_MONITOR_PORT, RF_CEPH_LAST_PORT, RF_CEPH_UID);
    rf_append(text, "    }\n");
}

void rf_cluster_rules_forward(char **text, const rf_node_model *model)
{
    if (!clustered(model))
        return;
    const char *guests = model->profile->network.guests.subnet;
    rf_append(text,
              "        iifname " WITNESS " drop\n"
              "        oifname " WITNESS " drop\n"
              "        iifname " MESH " oifname { " BRIDGE ", " VPN " } goto across\n"
              "        iifname " MESH " drop\n"
              "        iifname " BRIDGE " oifname " MESH " ip saddr %s goto across\n",
              guests);
    rf_autofree char *clients = rf_vpn_clients(model->profile);
    if (rf_node_vpn(model))
        rf_append(text,
                  "        iifname " BRIDGE " ip saddr %s ip daddr %s oifname " VPN " goto across\n"
                  "        iifname " VPN " ip saddr %s ip daddr %s goto across\n"
                  "        ip daddr %s drop\n",
                  guests, clients, clients, guests, clients);
    rf_append(text, "        oifname " MESH " drop\n");
}

/* Every node has the gateway address, so a connection from it would end when the guest moves. */
void rf_cluster_rules_nat(char **text, const rf_node_model *model)
{
    if (!clustered(model))
        return;
    const char *guests = model->profile->network.guests.subnet;
    rf_autofree char *gateway = rf_subnet_node(&model->subnet);
    if (rf_node_published(model))
        rf_append(text, "        ip daddr %s meta l4proto tcp meta skuid \"caddy\" snat ip to %s:" PROXY_PORTS "\n",
                  guests, model->cluster->front_address);
    rf_append(text,
              "        oifname " BRIDGE " ip saddr %s meta l4proto tcp meta skuid >= 0 snat ip to %s\n"
              "        oifname " MESH " accept\n",
              gateway, model->cluster->self->address);
}

static void append_across(char **text, const rf_node_model *model, const char *vpn_rules)
{
    const char *guests = model->profile->network.guests.subnet, *mesh = model->profile->cluster.subnet;
    rf_append(text,
              "\n    chain across {\n"
              "        ip saddr %s ip daddr %s goto between\n"
              "        ip saddr %s accept comment \"nodes\"\n"
              "        ip daddr %s " RF_TCP_REPLY " accept\n"
              "        ip daddr %s tcp dport { 80, 443 } accept comment \"front\"\n"
              "%s"
              "        meta l4proto != tcp ct state { established, related } accept\n"
              "        drop\n"
              "    }\n",
              guests, guests, mesh, mesh, model->cluster->front_address, vpn_rules);
}

/* Guests look for the proxy at the gateway address and trust forwarded headers only from there. Rewriting without
 * state keeps both true wherever the front runs. The MSS must fit the mesh even between local guests: one may move. */
static void append_translation(char **text, const rf_node_model *model)
{
    rf_autofree char *gateway = rf_subnet_node(&model->subnet);
    const char *front = model->cluster->front_address;
    rf_append(text,
              "\n    chain from_guest {\n"
              "        type filter hook prerouting priority raw; policy accept;\n"
              "        iifname " BRIDGE " ip daddr %s tcp dport { 80, 443, " PROXY_PORTS " } ip daddr set %s\n"
              "    }\n\n"
              "    chain to_guest {\n"
              "        type filter hook postrouting priority 200; policy accept;\n"
              "        oifname != " BRIDGE " accept\n"
              "        ip saddr { %s, %s } tcp flags & syn == syn tcp option maxseg size set %u\n"
              "        ip saddr %s ip saddr set %s\n"
              "    }\n",
              gateway, front, model->profile->network.guests.subnet, model->profile->cluster.subnet,
              rf_mesh_mtu(model->profile) - TCP_IP_HEADERS, front, gateway);
}

void rf_cluster_rules_guests(char **text, const rf_node_model *model, const char *vpn_rules)
{
    if (!clustered(model))
        return;
    append_across(text, model, vpn_rules);
    append_translation(text, model);
}
