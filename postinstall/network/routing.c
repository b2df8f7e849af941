/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/routing.h"

#include "base/core/memory.h"
#include "postinstall/network/public_rules.h"
#include "postinstall/network/vpn_sites.h"
#include "profiles/schema/public.h"

enum { POOL_BITS = 5 }; /* half of the subnet, shared by 16 nodes */

struct rf_subnet rf_routing_dhcp_pool(const rf_node_model *model)
{
    const unsigned prefix = model->subnet.prefix + POOL_BITS;
    const uint32_t slot = RF_CLUSTER_NODES_MAX + model->cluster->self->index - 1;
    return (struct rf_subnet){model->subnet.network + (slot << (32 - prefix)), prefix};
}

/* A local guest outranks BGP, so it is announced even while a dead node's route has not timed out. */
static void append_sources(char **text, const rf_node_model *model)
{
    const struct rf_subnet pool = rf_routing_dhcp_pool(model);
    rf_autofree char *first = rf_subnet_address(&pool, 0), *sites = rf_vpn_sites(model->profile);
    rf_autofree char *also = sites ? rf_format(" || net ~ [ %s ]", sites) : NULL; /* routed on the front node only */
    rf_append(text,
              "protocol device {}\n\n"
              "protocol kernel guests {\n"
              "    learn;\n"
              "    scan time 10;\n"
              "    ipv4 {\n"
              "        preference 200;\n"
              "        import where net.len = 32 && net ~ %s%s;\n"
              "        export where source = RTS_BGP;\n"
              "    };\n"
              "}\n\n"
              "protocol static dhcp_pool {\n"
              "    ipv4;\n"
              "    route %s/%u via \"" RF_NETWORK_BRIDGE "\";\n"
              "}\n\n"
              "protocol direct front {\n"
              "    interface \"lo\", \"" RF_VPN_INTERFACE "\";\n"
              "    ipv4 { import where net = %s/32 || ifname = \"" RF_VPN_INTERFACE "\"; };\n"
              "}\n\n",
              model->profile->network.guests.subnet, also ?: "", first, pool.prefix, model->cluster->front_address);
}

/* A session stays idle until its tunnel exists, so joins and removals do not change this file. The hold time is below
 * the fencing timeout: a dead node's routes are gone before its guests restart. */
static void append_sessions(char **text, const rf_node_model *model)
{
    const struct rf_subnet mesh = rf_subnet_read(model->profile->cluster.subnet);
    const unsigned hold = model->profile->cluster.timing == RF_TIMING_LAN ? 12 : 24;
    rf_append(text,
              "template bgp mesh {\n"
              "    local as 64512;\n"
              "    direct;\n"
              "    hold time %u;\n"
              "    keepalive time %u;\n"
              "    connect delay time 1;\n"
              "    connect retry time 5;\n"
              "    error wait time 1, 5;\n"
              "    ipv4 { next hop self; import all; export where source != RTS_BGP; };\n"
              "}\n\n",
              hold, hold / 6);
    for (unsigned index = 1; index <= RF_CLUSTER_NODES_MAX; index++) {
        rf_autofree char *address = rf_subnet_address(&mesh, index);
        if (index != model->cluster->self->index)
            rf_append(text, "protocol bgp node%u from mesh { neighbor %s as 64512; }\n", index, address);
    }
}

/* The route is unreachable while there is no front, so that a mail server never sends from another address. */
static void append_route_to_front(char **text, const rf_node_model *model)
{
    rf_append(text,
              "\nipv4 table to_front;\n"
              "protocol static public_guests {\n"
              "    ipv4 { table to_front; };\n"
              "    igp table master4;\n"
              "    route 0.0.0.0/0 recursive %s;\n"
              "}\n"
              "protocol kernel public_routes {\n"
              "    kernel table " RF_PUBLIC_TABLE ";\n"
              "    ipv4 { table to_front; export all; };\n"
              "}\n",
              model->cluster->front_address);
}

struct rf_service rf_routing_bird(const rf_node_model *model)
{
    struct rf_service service = {.unit = rf_strdup(RF_BIRD_UNIT)};
    char *text = rf_format(RF_GENERATED "log syslog all;\nrouter id %s;\n\n", model->cluster->self->address);
    append_sources(&text, model);
    append_sessions(&text, model);
    if (rf_profile_has_public(model->profile))
        append_route_to_front(&text, model);
    rf_service_add(&service, RF_BIRD_FILE, text);
    return service;
}

/* STP would block a migrated guest's port for four seconds. A founder's bridge has it until the network restarts. */
struct rf_service rf_routing_monitor(const rf_node_model *model)
{
    struct rf_service service = {.unit = rf_strdup(RF_ROUTES_UNIT)};
    char *text = rf_strdup(RF_GENERATED "[Unit]\n"
                                        "Description=Richtfest: host routes of running guests\n"
                                        "After=libvirtd.service\n"
                                        "StartLimitIntervalSec=0\n"
                                        "\n[Install]\n"
                                        "WantedBy=multi-user.target\n"
                                        "\n[Service]\n"
                                        "Restart=always\n"
                                        "RestartSec=1\n"
                                        "ExecStartPre=-ip link set " RF_NETWORK_BRIDGE " type bridge stp_state 0\n"
                                        "ExecStartPre=/usr/lib/systemd/systemd-sysctl " RF_ROUTING_SYSCTL "\n"
                                        "ExecStart=/usr/bin/richtfest guest-routes");
    for (size_t i = 0; i < model->guests_count; i++)
        rf_append(&text, " %s=%s", model->guests[i].asked->name, model->guests[i].address);
    rf_append(&text, "\n");
    rf_service_add(&service, RF_UNIT_DIR RF_ROUTES_UNIT, text);
    rf_service_add(&service, RF_ROUTING_SYSCTL,
                   rf_strdup(RF_GENERATED "-net.ipv4.conf." RF_NETWORK_BRIDGE ".proxy_arp = 1\n"));
    return service;
}
