/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/exposure.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "installer/status/dns.h"
#include "postinstall/model/lan_ports.h"
#include "postinstall/network/front.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/public_network.h"
#include "postinstall/network/sources.h"
#include "postinstall/uplink/links.h"
#include "postinstall/uplink/net_state.h"
#include "profiles/schema/public.h"

#include <string.h>

static const struct rf_sources everyone;

/* Takes ownership of `ports`. */
static json_t *add_row(json_t *rows, const char *service, const char *guest, json_t *ports,
                       const struct rf_sources *from)
{
    json_t *sources = json_array();
    for (size_t i = 0; i < from->count; i++)
        json_array_append_new(sources, json_string(from->items[i]));
    json_t *row = json_pack("{s:s,s:s?,s:[],s:o,s:n,s:o}", "service", service, "guest", guest, "addresses", "ports",
                            ports, "to", "from", sources);
    return json_array_append_new(rows, row) == 0 ? row : NULL;
}

static void add_node(json_t *rows, const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    add_row(rows, "SSH", NULL, json_pack("[s]", "tcp/22"), &profile->access.ssh.from);
    add_row(rows, "Cockpit", NULL, json_pack("[s]", "tcp/9090"), &profile->access.cockpit.from);
    if (rf_node_vpn(model))
        add_row(rows, "VPN", NULL, json_pack("[o]", json_sprintf("udp/%u", profile->access.vpn.port)), &everyone);
    if (profile->monitoring.metrics_from.count)
        add_row(rows, "Prometheus", NULL, json_pack("[s]", "tcp/" RF_METRICS_PORT), &profile->monitoring.metrics_from);
    if (!profile->cluster.id)
        return;
    json_t *mesh = json_sprintf("udp/%u-%u", RF_CLUSTER_MESH_PORT + 1, RF_CLUSTER_MESH_PORT + RF_CLUSTER_WITNESS_INDEX);
    add_row(rows, "Cluster SSH", NULL, json_pack("[o]", json_sprintf("tcp/%u", RF_CLUSTER_SSH_PORT)),
            &profile->cluster.from);
    add_row(rows, "Cluster WireGuard", NULL, json_pack("[o]", mesh), &everyone);
}

static void add_ports(json_t *rows, const struct rf_node_guest *guest)
{
    const struct rf_guest *asked = guest->asked;
    const struct rf_public *public = &asked->public;
    for (size_t i = 0; rf_guest_is_public(guest->node->profile, asked) && i < public->ports_count; i++) {
        const struct rf_public_port *port = &public->ports[i];
        json_t *row = add_row(rows, public->dns_name ?: asked->name, asked->name, json_pack("[s]", port->port),
                              rf_public_sources(asked, port));
        json_object_set_new(row, "addresses", json_pack("[s*,s*]", public->address, public->address6));
        if (port->to)
            json_object_set_new(row, "to", json_integer(port->to));
    }
}

static void add_bridged(json_t *rows, const struct rf_node_guest *guest)
{
    rf_autofree char *address = rf_guest_lan_address(guest);
    rf_autojson json_t *ports = rf_lan_on_internet(guest) ? rf_lan_ports(guest) : NULL;
    if (json_array_size(ports))
        json_object_set_new(add_row(rows, guest->asked->name, guest->asked->name, json_incref(ports), &everyone),
                            "addresses", json_pack("[s]", address ?: "DHCP"));
}

json_t *rf_exposure(const rf_node_model *model)
{
    json_t *rows = json_array();
    add_node(rows, model);
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (guest->published)
            add_row(rows, guest->published, guest->asked->name, json_pack("[s,s]", "tcp/80", "tcp/443"),
                    &guest->asked->public.from);
        add_ports(rows, guest);
        add_bridged(rows, guest);
    }
    return rows;
}

/* The list comes from the stored profile, which may have been edited since. */
static bool is_applied(const rf_node_model *model)
{
    rf_autofree char *rules = rf_isolation_text(model), *path = rf_node_path(model, RF_ISOLATION_FILE);
    return (!model->guests_count && !rf_record_exists(rf_record(model->root, RF_REC_PUBLIC, NULL))) ||
           !rf_exists(path) ||
           (rf_config_file_is(model->root, RF_ISOLATION_FILE, rules) && rf_proxy_sources_applied(model));
}

void rf_exposure_status_add(json_t *network, const rf_node_model *model, rf_runner *runner, bool details)
{
    rf_autofree char *problem = rf_public_network_problem(model->root, runner);
    json_object_update_new(network,
                           json_pack("{s:o,s:s*}", "links", rf_links_status(model, runner), "public_problem", problem));
    if (!details)
        return;
    rf_autojson json_t *state = rf_net_state(runner);
    json_object_update_new(network,
                           json_pack("{s:o,s:b,s:o}", "exposed", rf_exposure(model), "exposed_applied",
                                     is_applied(model), "dns", rf_dns_records(model, state, !rf_front_standby(model))));
}

static void append_row(char **text, const json_t *row)
{
    rf_autofree char *addresses = rf_json_join(json_object_get(row, "addresses"), ", ");
    rf_autofree char *ports = rf_json_join(json_object_get(row, "ports"), ", ");
    rf_autofree char *from = rf_json_join(json_object_get(row, "from"), ", ");
    if (rf_json_integer(row, "to", 0))
        rf_append(&ports, " to %d", (int)rf_json_integer(row, "to", 0));
    rf_append(text, "%-30s %-12s %-20s %-16s %s\n", rf_json_field(row, "service"), rf_json_string(row, "guest") ?: "-",
              ports, addresses ?: "the node's", from ?: "everywhere");
}

static void append_dns(char **text, const json_t *records)
{
    if (json_array_size(records))
        rf_append(text, "\nDNS records to create:\n");
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);
        rf_append(text, "  %-36s %-4s %s\n", rf_json_field(record, "name"), rf_json_field(record, "type"),
                  rf_json_string(record, "value") ?: "(public address not known on this node)");
    }
}

static void append_link(char **text, const json_t *link)
{
    rf_append(text, "Link %s: %s on %s%s%s\n", rf_json_field(link, "name"), rf_json_field(link, "address"),
              rf_json_string(link, "interface") ?: "no interface", rf_json_string(link, "problem") ? ": " : "",
              rf_json_field(link, "problem"));
}

char *rf_exposure_text(const json_t *network)
{
    const json_t *rows = json_object_get(network, "exposed"), *links = json_object_get(network, "links");
    char *text = rf_strdup("");
    if (rows)
        rf_append(&text, "%-30s %-12s %-20s %-16s %s\n", "EXPOSED", "GUEST", "PORTS", "ADDRESS", "FROM");
    for (size_t i = 0; i < json_array_size(rows); i++)
        append_row(&text, json_array_get(rows, i));
    if (rf_json_false(network, "exposed_applied"))
        rf_append(&text, "Warning: the firewall or proxy differs from this list; run 'sudo richtfest apply --node'\n");
    append_dns(&text, json_object_get(network, "dns"));
    for (size_t i = 0; i < json_array_size(links); i++) {
        rf_append(&text, "%s", i ? "" : "\n");
        append_link(&text, json_array_get(links, i));
    }
    return text;
}
