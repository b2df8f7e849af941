/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/warnings_access.h"

#include "base/core/ip.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/lan_ports.h"
#include "profiles/schema/patterns.h"
#include "profiles/schema/patterns_backup.h"
#include "profiles/schema/public.h"
#include "profiles/yaml/node.h"
#include "profiles/yaml/suggest.h"

#include <string.h>
#include <strings.h>

/* Clients connect to these directly. A web application is reached through the reverse proxy instead. */
static bool serves_clients(const struct rf_node_guest *guest)
{
    for (size_t i = 0; !guest->published && i < guest->recipe->ports_count; i++)
        if (guest->recipe->ports[i].to & RF_TO_VPN)
            return true;
    return false;
}

static bool has_open_key(const rf_profile *profile, size_t index)
{
    const rf_node *guests = rf_node_child(profile->document, "guests");
    const rf_node *lan = guests && index < guests->count ? rf_node_child(&guests->children[index], "lan") : NULL;
    const rf_node *open = lan ? rf_node_child(lan, "open") : NULL;
    return open && !rf_node_empty(open);
}

static bool opens_all(const struct rf_node_guest *guest)
{
    for (size_t i = 0; i < guest->asked->lan.open_count; i++)
        if (strcmp(guest->asked->lan.open[i], "all") == 0)
            return true;
    return false;
}

/* A list of ports says that this is intended. The recipe of a foreign system does not know its services. */
static void warn_public(const struct rf_node_guest *guest, const char *key, rf_problems *warnings)
{
    const bool all = opens_all(guest) && guest->recipe->ports_count && !rf_guest_foreign(guest);
    if (all || rf_lan_opens_recipe(guest))
        rf_profile_problem(guest->node->profile, warnings, key,
                           "%s has a public address, so `%s` opens its services to the internet; use the VPN, or list "
                           "the ports",
                           guest->asked->name, all ? "all" : RF_OPEN_RECIPE);
    for (size_t i = 0; i < guest->asked->lan.open_count; i++) {
        unsigned port;
        const char *service = rf_private_service(guest->asked, rf_port_span(guest->asked->lan.open[i]), &port);
        if (service)
            rf_profile_problem(guest->node->profile, warnings, key,
                               "%s has a public address, so port %u opens %s to the internet; use the VPN",
                               guest->asked->name, port, service);
    }
}

/* `open: []` says that this is intended. The recipe of a foreign system does not know its services. */
static void warn_closed(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_guest *asked = guest->asked;
    rf_autofree char *key = rf_format("guests[%zu].lan.open", index);
    rf_autojson json_t *ports = rf_lan_ports(guest);
    if (asked->lan.open_count && !json_array_size(ports))
        rf_profile_problem(profile, warnings, key,
                           "the recipe %s has no ports for direct access, so `recipe` opens none; list the ports",
                           guest->recipe->name);
    else if (rf_lan_on_internet(guest))
        warn_public(guest, key, warnings);
    else if (serves_clients(guest) && !has_open_key(profile, index) && !asked->lan.router)
        rf_profile_problem(profile, warnings, key,
                           "the LAN can only ping %s; set this to `recipe` or a list of ports, or to `[]` if that is "
                           "intended",
                           asked->name);
    else if (serves_clients(guest) && asked->lan.open_count && !rf_guest_foreign(guest) && !rf_lan_opens_service(guest))
        rf_profile_problem(profile, warnings, key, "includes no port of the recipe %s; add `recipe`",
                           guest->recipe->name);
    else if (guest->recipe->serves_directory && rf_lan_opens_service(guest) && !rf_lan_serves_domain(guest))
        rf_profile_problem(profile, warnings, key,
                           "PCs need DNS, Kerberos, LDAP and SMB to use the domain; add `recipe`");
}

static bool in_uplink_subnet(const struct rf_uplink *uplink, const char *address)
{
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        if (rf_ip_overlap(address, uplink->extra_addresses.items[i]))
            return true;
    return rf_ip_overlap(address, uplink->address);
}

/* A provider's additional addresses often come from another subnet, with their own gateway. */
static void warn_other_subnet(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_uplink *uplink = &profile->network.uplink;
    rf_autofree char *address = rf_guest_lan_address(guest), *key = rf_format("guests[%zu].lan.address", index);
    if (!address || !guest->bridge->uplink || guest->asked->vlan || !rf_ip_family(uplink->address) ||
        (guest->asked->lan.gateway && rf_ip_is_public(address)) || in_uplink_subnet(uplink, address))
        return;
    rf_profile_problem(profile, warnings, key,
                       "%s is outside the subnet of the bridged uplink (%s), so its hosts cannot reach %s; choose an "
                       "address in that subnet",
                       address, uplink->address, guest->asked->name);
}

static void warn_dhcp_member(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    rf_autofree char *address = rf_guest_lan_address(guest), *key = rf_format("guests[%zu].lan.address", index);
    if (!address && rf_lan_serves_domain(rf_own_controller(guest)) && serves_clients(guest) &&
        rf_lan_opens_service(guest))
        rf_profile_problem(
            guest->node->profile, warnings, key,
            "the domain controller cannot register a DHCP address, so PCs in the LAN will not find %s by "
            "name; set a fixed address",
            guest->asked->name);
}

static void warn_private_controller(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const struct rf_node_guest *controller = rf_own_controller(guest);
    rf_autofree char *key = rf_format("guests[%zu].directory", index);
    if (controller && !controller->asked->bridge && serves_clients(guest) && rf_lan_opens_recipe(guest))
        rf_profile_problem(guest->node->profile, warnings, key,
                           "%s is not bridged, so PCs in the LAN can neither join the domain nor find %s by name; "
                           "bridge it too, or list the ports if that is intended",
                           controller->asked->name, guest->asked->name);
}

static void warn_backup_address(const struct rf_node_guest *guest, size_t index, const char *repository,
                                rf_problems *warnings)
{
    rf_autofree char *address = rf_guest_lan_address(guest), *key = rf_format("guests[%zu].lan.address", index);
    rf_autofree char *host = repository ? rf_repository_host(repository) : NULL;
    if (address && host && strcmp(address, host) == 0)
        rf_profile_problem(guest->node->profile, warnings, key, "%s is the backup server's address; choose a free one",
                           address);
}

/* The controller forwards to the node, and the node cannot reach a guest through the LAN. */
static void warn_own_resolver(const struct rf_node_guest *guest, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_uplink *uplink = &profile->network.uplink;
    rf_autofree char *address = rf_guest_lan_address(guest);
    for (size_t i = 0; address && i < uplink->dns.count; i++)
        if (strcmp(uplink->dns.items[i], address) == 0)
            rf_profile_problem(profile, warnings, "network.uplink.dns",
                               "%s is the guest %s, which the node cannot reach there; name the router instead",
                               address, guest->asked->name);
    if (!uplink->dns.count && guest->recipe->serves_directory && guest->bridge->uplink && !guest->asked->vlan &&
        rf_lan_opens_service(guest))
        rf_profile_problem(
            profile, warnings, "network.uplink.dns",
            "if the DHCP server announces %s as DNS server, the node resolves no names; name the router here",
            guest->asked->name);
}

void rf_warn_bridged(const rf_node_model *model, rf_problems *warnings)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        if (!model->guests[i].asked->bridge)
            continue;
        warn_closed(&model->guests[i], i, warnings);
        warn_other_subnet(&model->guests[i], i, warnings);
        warn_dhcp_member(&model->guests[i], i, warnings);
        warn_private_controller(&model->guests[i], i, warnings);
        warn_backup_address(&model->guests[i], i, model->profile->backup.repository, warnings);
        warn_backup_address(&model->guests[i], i, model->profile->backup.copy.repository, warnings);
        warn_own_resolver(&model->guests[i], warnings);
    }
}

static bool lacks_source(const struct rf_sources *from, unsigned families)
{
    unsigned listed = rf_sources_have(from, RF_SOURCE_VPN) ? RF_IPV4 | RF_IPV6 : 0;
    for (size_t i = 0; i < from->count; i++)
        listed |= rf_ip_family(from->items[i]);
    return from->count && !(listed & families);
}

static void warn_public_guest(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_public *public = &guest->asked->public;
    const unsigned families = rf_public_families(profile, guest->asked);
    rf_autofree char *key = rf_format("guests[%zu].public", index);
    if (profile->backup.read_only && (public->ports_count || public->address || public->address6))
        rf_profile_problem(profile, warnings, key, "its ports and addresses are ignored with `backup.read_only`");
    if (public->from.count && !guest->published && !public->ports_count)
        rf_profile_problem(profile, warnings, key, "`from` limits nothing: the guest has neither `host` nor `ports`");
    if (families == RF_IPV4 && public->address && guest->asked->ipv6)
        rf_profile_problem(profile, warnings, key,
                           "%s sends IPv6 from the node's address, and receives none; remove `ipv6`%s",
                           guest->asked->name, profile->cluster.id ? "" : ", or set `address6`");
    for (size_t i = 0; families && i < public->ports_count; i++)
        if (lacks_source(rf_public_sources(guest->asked, &public->ports[i]), families))
            rf_profile_problem(profile, warnings, key,
                               "%s is closed: it is forwarded by IPv%d only, and `from` has none",
                               public->ports[i].port, families == RF_IPV4 ? 4 : 6);
}

void rf_warn_public(const rf_node_model *model, rf_problems *warnings)
{
    for (size_t i = 0; i < model->guests_count; i++)
        warn_public_guest(&model->guests[i], i, warnings);
}

struct domain_users {
    const char **names; /* borrowed from the guests' settings */
    size_t count, domains;
};

static void clear(struct domain_users *users)
{
    free(users->names);
}

static void add_users(struct domain_users *users, const struct rf_node_guest *controller)
{
    users->domains++;
    for (size_t i = 0; i < controller->recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &controller->recipe->settings[i];
        const json_t *list = json_object_get(controller->settings, setting->name);
        for (size_t k = 0; setting->type == &rf_setting_accounts && k < json_array_size(list); k++)
            *(const char **)rf_array_add(&users->names, &users->count, sizeof(*users->names)) =
                rf_json_string(json_array_get(list, k), "name");
    }
}

/* Any other name may be that of a user from `richtfest user add`; the node checks those (office/vpn_users.h). */
static void warn_near_miss(const rf_profile *profile, size_t index, const struct domain_users *users,
                           rf_problems *warnings)
{
    const struct rf_peer *peer = &profile->access.vpn.peers[index];
    rf_autofree char *key = rf_format("access.vpn.peers[%zu].user", index);
    const char *meant = rf_suggest(peer->user, users->names, users->count);
    if (!users->domains)
        rf_profile_problem(profile, warnings, key,
                           "is ignored without a domain controller; add one, or remove this key");
    else if (meant && strcasecmp(meant, peer->user) != 0)
        rf_profile_problem(profile, warnings, key,
                           "the profile has no user \"%s\"; did you mean \"%s\"? Disabling %s would not disconnect %s",
                           peer->user, meant, meant, peer->name);
}

void rf_warn_peer_users(const rf_node_model *model, rf_problems *warnings)
{
    RF_CLEANUP(clear) struct domain_users users = {.domains = model->directories_count};
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].recipe->serves_directory)
            add_users(&users, &model->guests[i]);
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++)
        if (model->profile->access.vpn.peers[i].user)
            warn_near_miss(model->profile, i, &users, warnings);
}
