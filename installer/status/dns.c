/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/dns.h"

#include "base/core/memory.h"
#include "postinstall/uplink/net_state.h"
#include "profiles/schema/public.h"

#include <string.h>
#include <strings.h>

/* The node's public addresses; NULL if unknown. */
struct addresses {
    char *ipv4, *ipv6;
    bool no_ipv4;
};

static void clear(struct addresses *addresses)
{
    free(addresses->ipv4);
    free(addresses->ipv6);
}

/* The address without its prefix length if it is a public one of that family, or NULL. */
static char *if_public(const char *address, enum rf_family family)
{
    if (!address || rf_ip_family(address) != family || !rf_ip_is_public(address))
        return NULL;
    return rf_format("%.*s", (int)strcspn(address, "/"), address);
}

/* The uplink's first public address of that family, or NULL. */
static char *public_address(const json_t *network, enum rf_family family)
{
    const char *uplink = rf_json_string(rf_net_default_route(network, NULL, family), "interface");
    const json_t *entry;
    char *found = NULL;
    for (size_t i = 0; !found && uplink && (entry = rf_net_next_address(network, uplink, &i));)
        found = if_public(rf_json_string(entry, "address"), family);
    return found;
}

static struct addresses in_use(const json_t *network)
{
    return (struct addresses){public_address(network, RF_IPV4), public_address(network, RF_IPV6),
                              !rf_net_default_route(network, NULL, RF_IPV4)};
}

static struct addresses configured(const struct rf_uplink *uplink)
{
    return (struct addresses){if_public(uplink->address, RF_IPV4), if_public(uplink->address6, RF_IPV6),
                              uplink->address && strcmp(uplink->address, "none") == 0};
}

static void add_record(json_t *records, const char *name, const char *type, const char *value)
{
    json_array_append_new(records, json_pack("{s:s,s:s,s:s?}", "name", name, "type", type, "value", value));
}

static void add_name(json_t *records, const char *name, const struct addresses *addresses)
{
    for (size_t i = 0; i < json_array_size(records); i++)
        if (strcasecmp(rf_json_string(json_array_get(records, i), "name"), name) == 0)
            return;
    if (!addresses->ipv6 || !addresses->no_ipv4)
        add_record(records, name, "A", addresses->ipv4);
    if (addresses->ipv6)
        add_record(records, name, "AAAA", addresses->ipv6);
}

/* A PTR record is set in the provider's panel, which asks for the address. */
static void add_guest(json_t *records, const struct rf_node_guest *guest, const struct addresses *node)
{
    const struct rf_public *public = &guest->asked->public;
    const unsigned families = rf_public_families(guest->node->profile, guest->asked);
    const char *name = public->dns_name ?: guest->fqdn, *const own[] = {public->address, public->address6};
    if (families && public->dns_name && !public->address && !public->address6)
        add_name(records, name, &(struct addresses){node->ipv4, families & RF_IPV6 ? node->ipv6 : NULL, node->no_ipv4});
    for (size_t i = 0; families && i < RF_COUNT(own); i++) {
        rf_autofree char *known = if_public(own[i], i ? RF_IPV6 : RF_IPV4);
        if (own[i])
            add_record(records, name, i ? "AAAA" : "A", known);
        if (known)
            add_record(records, known, "PTR", name);
    }
}

json_t *rf_dns_records(const rf_node_model *model, const json_t *network, bool front)
{
    RF_CLEANUP(clear)
    struct addresses own = network ? in_use(network) : configured(&model->profile->network.uplink);
    const struct addresses unknown = {0}, *services = front ? &own : &unknown;
    const char *endpoint = model->profile->access.vpn.endpoint;
    json_t *records = json_array();
    add_name(records, model->profile->node.hostname, &own);
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            add_name(records, model->guests[i].published, services);
    if (rf_node_vpn(model) && endpoint && endpoint[0] != '[' && !rf_ip_family(endpoint))
        add_name(records, endpoint, services);
    for (size_t i = 0; i < model->guests_count; i++)
        add_guest(records, &model->guests[i], services);
    return records;
}
