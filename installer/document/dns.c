/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/document/dns.h"

#include "base/core/memory.h"
#include "postinstall/network/front.h"
#include "postinstall/network/net_state.h"

#include <string.h>
#include <strings.h>

/* The uplink's first public address of that family, or NULL. */
static char *public_address(const json_t *network, enum rf_family family)
{
    const char *uplink = rf_json_string(rf_net_default_route(network, NULL, family), "interface");
    const json_t *entry;
    for (size_t i = 0; uplink && (entry = rf_net_next_address(network, uplink, &i));) {
        const char *address = rf_json_string(entry, "address");
        if (rf_ip_family(address) == family && rf_ip_is_public(address))
            return rf_format("%.*s", (int)strcspn(address, "/"), address);
    }
    return NULL;
}

static void add_record(json_t *records, const char *name, const char *type, const char *value)
{
    json_array_append_new(records, json_pack("{s:s,s:s,s:s?}", "name", name, "type", type, "value", value));
}

static void add_name(json_t *records, const char *name, const json_t *network)
{
    for (size_t i = 0; i < json_array_size(records); i++)
        if (strcasecmp(rf_json_string(json_array_get(records, i), "name"), name) == 0)
            return;
    rf_autofree char *ipv4 = public_address(network, RF_IPV4), *ipv6 = public_address(network, RF_IPV6);
    const bool ipv6_only = ipv6 && !rf_net_default_route(network, NULL, RF_IPV4);
    if (!ipv6_only)
        add_record(records, name, "A", ipv4);
    if (ipv6)
        add_record(records, name, "AAAA", ipv6);
}

json_t *rf_document_dns(const rf_node_model *model, const json_t *network)
{
    /* In a cluster, only the member with the front role answers HTTPS and VPN. */
    const json_t *front = rf_front_standby(model) ? NULL : network;
    const char *endpoint = model->profile->access.vpn.endpoint;
    json_t *records = json_array();
    add_name(records, model->profile->node.hostname, network);
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            add_name(records, model->guests[i].published, front);
    if (rf_node_vpn(model) && endpoint && endpoint[0] != '[' && !rf_ip_family(endpoint))
        add_name(records, endpoint, front);
    return records;
}
