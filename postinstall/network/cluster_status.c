/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/cluster_status.h"

#include "base/core/memory.h"
#include "postinstall/network/front.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/routing.h"

#include <string.h>

/* In the output of `birdc show protocols` (may be NULL). */
static bool established(const char *protocols, unsigned index)
{
    static const char word[] = "Established";
    rf_autofree char *name = rf_format("\nnode%u ", index);
    const char *line = protocols ? strstr(protocols, name) : NULL;
    return line && memmem(line + 1, strcspn(line + 1, "\n"), word, strlen(word));
}

static json_t *peers_json(const rf_node_model *model, rf_runner *runner, json_t *warnings)
{
    const struct rf_mesh mesh = rf_mesh_of(model->profile, model->cluster);
    rf_autofree char *protocols = NULL;
    json_t *peers = json_array();
    rf_run_output(runner, RF_ARGV("birdc", "-r", "show", "protocols"), &protocols, NULL);
    for (unsigned index = 1; index <= RF_CLUSTER_NODES_MAX; index++) {
        const struct rf_cluster_member *peer = rf_mesh_peer(&mesh, index);
        if (!peer)
            continue;
        const bool connected = established(protocols, index);
        json_array_append_new(
            peers, json_pack("{s:s,s:s,s:b}", "node", peer->id, "address", peer->address, "connected", connected));
        if (!connected)
            json_array_append_new(
                warnings,
                json_sprintf("no mesh connection to %s; check that it is running and that UDP port %u is open at %s",
                             peer->id, RF_CLUSTER_MESH_PORT + mesh.self->index, peer->endpoint));
    }
    return peers;
}

static json_t *problem_of(const rf_node_model *model, rf_runner *runner)
{
    static const char *const units[] = {RF_MESH_UNIT, RF_BIRD_UNIT, RF_ROUTES_UNIT};
    for (size_t i = 0; i < RF_COUNT(units); i++)
        if (!rf_unit_active(runner, units[i]))
            return json_sprintf("%s is not running; run `richtfest apply --node`", units[i]);
    if (rf_node_needs_front(model) &&
        rf_run_argv(runner, RF_ARGV("ip", "route", "get", model->cluster->front_address), NULL) < 0)
        return json_string(
            "no reachable node holds the front role (HTTPS, VPN and public ports); see `richtfest status --cluster`");
    if (rf_front_switch_pending(model))
        return json_string(
            "cluster.front.switch_url has not confirmed this node; see `journalctl -u " RF_FRONT_SWITCH_UNIT "`");
    return NULL;
}

void rf_cluster_network_status(const rf_node_model *model, rf_runner *runner, json_t *network)
{
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return;
    json_object_set_new(network, "front", json_boolean(rf_front_active(model->root)));
    json_object_set_new(network, "mesh", peers_json(model, runner, json_object_get(network, "warnings")));
    json_t *problem = rf_json_string(network, "problem") ? NULL : problem_of(model, runner);
    if (problem)
        json_object_update_new(
            network, json_pack("{s:b,s:o,s:b}", "healthy", false, "problem", problem, "cluster_services", true));
}
