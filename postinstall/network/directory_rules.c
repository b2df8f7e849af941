/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/directory_rules.h"

#include "base/core/memory.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/drives.h"
#include "postinstall/network/mesh.h"

#define TCP_PORTS "53, 88, 135, 389, 445, 464, 636, 3268, 3269, 49152-65535"
#define UDP_PORTS "53, 88, 123, 389, 464"

static bool clustered(const rf_node_model *model)
{
    return model->cluster && model->profile->cluster.id;
}

struct path {
    const char *sources, *server;
    const char *tcp_ports, *udp_ports; /* the latter may be NULL */
};

static void append_path(char **text, const char *interface, const struct path *path)
{
    rf_autofree char *match =
        rf_format("iifname \"%s\" ip saddr { %s } ip daddr %s", interface, path->sources, path->server);
    rf_append(text, "        %s tcp dport { %s } accept\n", match, path->tcp_ports);
    if (path->udp_ports)
        rf_append(text, "        %s udp dport { %s } accept\n", match, path->udp_ports);
    rf_append(text, "        oifname \"%s\" ip saddr %s ip daddr { %s } ct state established accept\n", interface,
              path->server, path->sources);
}

static void append_old_file_servers(char **text, const rf_node_model *model)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        const struct path path = {guest->address, rf_drives_old_server(guest), "445", NULL};
        if (path.server)
            append_path(text, RF_NETWORK_BRIDGE, &path);
        if (path.server && clustered(model))
            append_path(text, RF_MESH_PREFIX "*", &path);
    }
}

void rf_directory_rules_forward(char **text, const rf_node_model *model)
{
    for (size_t i = 0; i < model->directories_count; i++) {
        rf_autofree char *sources = rf_domain_member_addresses(&model->directories[i]);
        const char *controller = model->directories[i].address;
        if (sources)
            append_path(text, RF_NETWORK_BRIDGE, &(struct path){sources, controller, TCP_PORTS, UDP_PORTS});
        if (!clustered(model))
            continue;
        rf_append(&sources, "%s%s", sources ? ", " : "", model->profile->cluster.subnet);
        append_path(text, RF_MESH_PREFIX "*", &(struct path){sources, controller, TCP_PORTS, UDP_PORTS});
    }
    append_old_file_servers(text, model);
}

/* A VPN peer routes the node's VPN address, but not the mesh. */
void rf_directory_rules_nat(char **text, const rf_node_model *model)
{
    for (size_t i = 0; clustered(model) && i < model->directories_count; i++)
        rf_append(text, "        oifname \"" RF_VPN_INTERFACE "\" ip saddr %s ip daddr %s masquerade\n",
                  model->profile->cluster.subnet, model->directories[i].address);
}
