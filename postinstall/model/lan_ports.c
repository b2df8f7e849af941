/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/lan_ports.h"

#include "base/core/ip.h"
#include "base/core/json.h"
#include "postinstall/model/directories.h"
#include "profiles/schema/patterns.h"

#include <string.h>

static void add_recipe_ports(json_t *entries, const rf_recipe *recipe)
{
    for (size_t i = 0; i < recipe->ports_count; i++) {
        const struct rf_recipe_port *port = &recipe->ports[i];
        if (!port->to || port->to == RF_TO_PEERS) /* for the reverse proxy or the peers alone */
            continue;
        json_array_append_new(entries, port->last == port->port
                                           ? json_sprintf("%s/%u", port->protocol, port->port)
                                           : json_sprintf("%s/%u-%u", port->protocol, port->port, port->last));
    }
}

json_t *rf_lan_ports(const struct rf_node_guest *guest)
{
    if (guest->asked->lan.router)
        return json_pack("[s]", "all");
    json_t *entries = json_array();
    for (size_t i = 0; i < guest->asked->lan.open_count; i++)
        if (strcmp(guest->asked->lan.open[i], RF_OPEN_RECIPE) == 0)
            add_recipe_ports(entries, guest->recipe);
        else
            json_array_append_new(entries, json_string(guest->asked->lan.open[i]));
    return entries;
}

static bool covers_service(const char *entry, const rf_recipe *recipe)
{
    const char *slash = strchr(entry, '/');
    unsigned first, last;
    if (!slash || !rf_port_range_parse(slash + 1, &first, &last))
        return !slash;
    for (size_t i = 0; i < recipe->ports_count; i++) {
        const struct rf_recipe_port *port = &recipe->ports[i];
        if (strncmp(entry, port->protocol, (size_t)(slash - entry)) == 0 && first <= port->last && port->port <= last)
            return true;
    }
    return false;
}

static bool opens_any(const struct rf_node_guest *guest, const rf_recipe *recipe)
{
    rf_autojson json_t *entries = rf_lan_ports(guest);
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (covers_service(json_string_value(json_array_get(entries, i)), recipe))
            return true;
    return false;
}

bool rf_lan_opens_service(const struct rf_node_guest *guest)
{
    return opens_any(guest, guest->recipe);
}

bool rf_lan_opens_recipe(const struct rf_node_guest *guest)
{
    for (size_t i = 0; i < guest->asked->lan.open_count; i++)
        if (strcmp(guest->asked->lan.open[i], RF_OPEN_RECIPE) == 0)
            return true;
    return false;
}

static bool opens_port(const struct rf_node_guest *guest, const char *protocol, unsigned port)
{
    const rf_recipe one = {.ports = &(struct rf_recipe_port){.protocol = (char *)protocol, .port = port, .last = port},
                           .ports_count = 1};
    return opens_any(guest, &one);
}

bool rf_lan_opens_tcp(const struct rf_node_guest *guest, unsigned port)
{
    return opens_port(guest, "tcp", port);
}

bool rf_lan_serves_domain(const struct rf_node_guest *controller)
{
    enum { DNS = 53, KERBEROS = 88, LDAP = 389, SMB = 445 };
    return controller && controller->bridge && opens_port(controller, "udp", DNS) &&
           opens_port(controller, "tcp", KERBEROS) && opens_port(controller, "tcp", LDAP) &&
           opens_port(controller, "tcp", SMB);
}

/* For clients in the VPN, a LAN address is a dead one. */
char *rf_lan_registered_address(const struct rf_node_guest *guest)
{
    const bool in_lan =
        rf_own_controller(guest) &&
        (rf_lan_opens_recipe(guest) || (rf_lan_opens_service(guest) && rf_lan_serves_domain(guest->directory)));
    return in_lan ? rf_guest_lan_address(guest) : NULL;
}

/* With DHCP on the bridged uplink, the guest is in the node's own network. */
bool rf_lan_on_internet(const struct rf_node_guest *guest)
{
    rf_autofree char *address = rf_guest_lan_address(guest);
    const char *uplink = guest->node->profile->network.uplink.address;
    if (address)
        return rf_ip_is_public(address);
    return guest->bridge && guest->bridge->uplink && !guest->asked->vlan && rf_ip_family(uplink) &&
           rf_ip_is_public(uplink);
}
