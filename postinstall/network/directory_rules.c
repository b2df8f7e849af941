/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/directory_rules.h"

#include "base/core/memory.h"
#include "postinstall/model/directories.h"
#include "postinstall/network/mesh.h"

#define TCP_PORTS "53, 88, 135, 389, 445, 464, 636, 3268, 3269, 49152-65535"
#define UDP_PORTS "53, 88, 123, 389, 464"

static bool clustered(const rf_node_model *model)
{
    return model->cluster && model->profile->cluster.id;
}

static void append_path(char **text, const char *interface, const char *sources, const char *controller)
{
    rf_autofree char *match = rf_format("iifname \"%s\" ip saddr { %s } ip daddr %s", interface, sources, controller);
    rf_append(text,
              "        %s tcp dport { " TCP_PORTS " } accept\n"
              "        %s udp dport { " UDP_PORTS " } accept\n"
              "        oifname \"%s\" ip saddr %s ip daddr { %s } ct state established accept\n",
              match, match, interface, controller, sources);
}

void rf_directory_rules_forward(char **text, const rf_node_model *model)
{
    for (size_t i = 0; i < model->directories_count; i++) {
        rf_autofree char *sources = rf_domain_member_addresses(&model->directories[i]);
        if (sources)
            append_path(text, RF_NETWORK_BRIDGE, sources, model->directories[i].address);
        if (!clustered(model))
            continue;
        rf_append(&sources, "%s%s", sources ? ", " : "", model->profile->cluster.subnet);
        append_path(text, RF_MESH_PREFIX "*", sources, model->directories[i].address);
    }
}

/* A VPN peer routes the node's VPN address, but not the mesh. */
void rf_directory_rules_nat(char **text, const rf_node_model *model)
{
    for (size_t i = 0; clustered(model) && i < model->directories_count; i++)
        rf_append(text, "        oifname \"" RF_VPN_INTERFACE "\" ip saddr %s ip daddr %s masquerade\n",
                  model->profile->cluster.subnet, model->directories[i].address);
}
