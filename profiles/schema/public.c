/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The section `guests[].public`: its port table, its meaning and its rules. */
#include "profiles/schema/public.h"

#include "base/core/memory.h"
#include "profiles/schema/patterns_upkeep.h"
#include "profiles/schema/rule.h"
#include "profiles/schema/schema_lists.h"

#include <string.h>
#include <strings.h>

#define PORT(member) offsetof(struct rf_public_port, member)

static const struct rf_field port_rows[] = {
    {.name = "port",
     .type = &rf_type_text,
     .offset = PORT(port),
     .required = true,
     .pattern = &rf_pattern_public_port,
     .help = "The public port or range. It may stand for the whole entry.",
     .example = "tcp/2222"},
    {.name = "to",
     .type = &rf_type_integer,
     .offset = PORT(to),
     .min = 1,
     .max = 65535,
     .fallback_note = "the same port",
     .help = "The guest's port, for a single public port.",
     .example = "22"},
    {.name = "from",
     .type = &rf_type_texts,
     .offset = PORT(from.items),
     .count_offset = PORT(from.count),
     .min = 1,
     .max = 64,
     .never_empty = true,
     .pattern = &rf_pattern_public_source,
     .fallback_note = "`public.from`",
     .help = "Who may connect. A source that is removed loses its open connections.",
     .example = "[198.51.100.77]"},
};

const struct rf_table rf_public_port_table = {port_rows, RF_COUNT(port_rows), sizeof(struct rf_public_port), 0, 0};

struct rf_port_span rf_port_span(const char *text)
{
    char *end;
    if (!text || !strchr(text, '/'))
        return (struct rf_port_span){0};
    const unsigned first = (unsigned)strtoul(strchr(text, '/') + 1, &end, 10);
    return (struct rf_port_span){*text == 't' ? "tcp" : "udp", first,
                                 *end ? (unsigned)strtoul(end + 1, NULL, 10) : first};
}

struct rf_port_span rf_public_target(const struct rf_public_port *port)
{
    const struct rf_port_span span = rf_port_span(port->port);
    return port->to ? (struct rf_port_span){span.protocol, port->to, port->to} : span;
}

const char *rf_private_service(const struct rf_guest *guest, struct rf_port_span span, unsigned *ret_port)
{
    static const struct {
        unsigned first, last;
        const char *name, *recipe; /* NULL: in every guest */
    } services[] = {
        {3389, 3389, "remote desktop", NULL},
        {445, 445, "SMB", NULL},
        {137, 139, "NetBIOS", NULL},
        {135, 135, "Windows RPC", NULL},
        {88, 88, "Kerberos", NULL},
        {464, 464, "Kerberos", NULL},
        {389, 389, "LDAP", NULL},
        {636, 636, "LDAPS", NULL},
        {3268, 3269, "the global catalog", NULL},
        {53, 53, "the domain's DNS", "active-directory"},
        {49152, 65535, "the domain's RPC", "active-directory"},
        {6443, 6443, "the Kubernetes API", "kubernetes"},
        {2379, 2381, "etcd", "kubernetes"},
        {10248, 10259, "the kubelet or control plane", "kubernetes"},
        {2377, 2377, "the Swarm manager", "swarm"},
        {4789, 4789, "the Swarm overlay", "swarm"},
        {7946, 7946, "the Swarm overlay", "swarm"},
    };
    for (size_t i = 0; i < RF_COUNT(services); i++) {
        if (span.first > services[i].last || span.last < services[i].first ||
            (services[i].recipe && !rf_same(services[i].recipe, guest->recipe)))
            continue;
        *ret_port = span.first > services[i].first ? span.first : services[i].first;
        return services[i].name;
    }
    return NULL;
}

const struct rf_sources *rf_public_sources(const struct rf_guest *guest, const struct rf_public_port *port)
{
    return port->from.count ? &port->from : &guest->public.from;
}

bool rf_guest_is_public(const rf_profile *profile, const struct rf_guest *guest)
{
    return !profile->backup.read_only && (guest->public.ports_count || guest->public.address || guest->public.address6);
}

bool rf_profile_has_public(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->guests_count; i++)
        if (rf_guest_is_public(profile, &profile->guests[i]))
            return true;
    return false;
}

const char *rf_public_address(const rf_profile *profile, const struct rf_guest *guest, enum rf_family family)
{
    return profile->backup.read_only ? NULL : family == RF_IPV4 ? guest->public.address : guest->public.address6;
}

/* Their containers have no IPv6. Docker would relay such a client from a private address, which a mail server trusts. */
static bool runs_containers(const struct rf_guest *guest)
{
    return rf_same(guest->recipe, "containers") || rf_same(guest->recipe, "swarm") ||
           rf_same(guest->recipe, "kubernetes");
}

/* A guest with an address of its own never takes ports of the node's. The cluster's mesh carries only IPv4. */
static unsigned families_of(const rf_profile *profile, const struct rf_guest *guest)
{
    if (guest->public.address || guest->public.address6)
        return (guest->public.address ? RF_IPV4 : 0) | (guest->public.address6 ? RF_IPV6 : 0);
    return RF_IPV4 | (guest->ipv6 && !profile->cluster.id && !runs_containers(guest) ? RF_IPV6 : 0);
}

unsigned rf_public_families(const rf_profile *profile, const struct rf_guest *guest)
{
    return rf_guest_is_public(profile, guest) ? families_of(profile, guest) : 0;
}

bool rf_profile_has_ipv6_guests(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->guests_count; i++)
        if (profile->guests[i].ipv6)
            return true;
    return false;
}

static bool overlap(struct rf_port_span a, struct rf_port_span b)
{
    return a.protocol && rf_same(a.protocol, b.protocol) && a.first <= b.last && b.first <= a.last;
}

static bool has_own_address(const struct rf_guest *guest)
{
    return guest->public.address || guest->public.address6;
}

static void check_node_ports(const struct rf_rule_run *run, const char *key, struct rf_port_span span)
{
    const rf_profile *profile = run->profile;
    const unsigned vpn = profile->access.vpn.port, mesh = RF_CLUSTER_MESH_PORT + 1;
    const struct {
        bool used;
        struct rf_port_span span;
        const char *name;
    } ports[] = {
        {true, {"tcp", 22, 22}, "SSH"},
        {true, {"tcp", 80, 80}, "reverse proxy (see the setting `host`)"},
        {true, {"tcp", 443, 443}, "reverse proxy (see the setting `host`)"},
        {true, {"tcp", 9090, 9090}, "web page"},
        {true, {"udp", 68, 68}, "DHCP client"},
        {true, {"udp", 546, 546}, "DHCP client"},
        {profile->monitoring.metrics_from.count, {"tcp", 9100, 9100}, "metrics"},
        {profile->access.vpn.peers_count, {"udp", vpn, vpn}, "VPN"},
        {profile->cluster.id, {"tcp", 7022, 7022}, "cluster SSH"},
        {profile->cluster.id, {"udp", 5406, 5406}, "Corosync"},
        {profile->cluster.id, {"udp", mesh, mesh + RF_CLUSTER_NODES_MAX}, "cluster mesh"},
    };
    for (size_t i = 0; i < RF_COUNT(ports); i++) {
        if (!ports[i].used || !overlap(span, ports[i].span))
            continue;
        rf_rule_report(run, key,
                       "%s/%u belongs to the node's %s; choose another public port and name the guest's in `to`, or "
                       "give the guest a `public.address`",
                       span.protocol, span.first > ports[i].span.first ? span.first : ports[i].span.first,
                       ports[i].name);
        return;
    }
}

static void check_earlier_ports(const struct rf_rule_run *run, const char *key, size_t index, size_t entry)
{
    const struct rf_guest *guests = run->profile->guests, *guest = &guests[index];
    const struct rf_port_span span = rf_port_span(guest->public.ports[entry].port);
    for (size_t i = 0; i <= index; i++) {
        const bool same_address = i == index || (!has_own_address(guest) && !has_own_address(&guests[i]));
        for (size_t k = 0; same_address && k < (i < index ? guests[i].public.ports_count : entry); k++)
            if (overlap(span, rf_port_span(guests[i].public.ports[k].port))) {
                rf_rule_report(run, key, "overlaps %s of guests[%zu] on the same address; %s",
                               guests[i].public.ports[k].port, i,
                               i == index ? "list each port once" : "choose another port, or set `public.address`");
                return;
            }
    }
}

static void check_sources(const struct rf_rule_run *run, const char *parent, const struct rf_sources *sources)
{
    rf_autofree char *key = rf_format("%s.from", parent);
    if (rf_sources_have(sources, RF_SOURCE_VPN) && !run->profile->access.vpn.peers_count)
        rf_rule_report(run, key, "`vpn` requires a peer in access.vpn.peers");
}

static void check_port(const struct rf_rule_run *run, size_t index, size_t entry)
{
    const struct rf_guest *guest = &run->profile->guests[index];
    const struct rf_public_port *port = &guest->public.ports[entry];
    const struct rf_port_span span = rf_port_span(port->port);
    rf_autofree char *key = rf_format("guests[%zu].public.ports[%zu]", index, entry);
    unsigned number;
    const char *service = rf_private_service(guest, rf_public_target(port), &number);
    if (!span.protocol)
        return;
    if (port->to && span.first != span.last)
        rf_rule_report(run, key, "a range keeps its port numbers; remove `to`, or list single ports");
    else if (service)
        rf_rule_report(run, key,
                       "the guest's port %u is %s, which must never be public; use the VPN (access.vpn.peers)%s",
                       number, service, span.first == span.last ? "" : ", or split the range around that port");
    else if (!has_own_address(guest))
        check_node_ports(run, key, span);
    check_earlier_ports(run, key, index, entry);
    check_sources(run, key, &port->from);
}

/* The key of what else has this address, or NULL. The caller frees it. */
static char *owner_of(const rf_profile *profile, size_t index, const char *address)
{
    const struct rf_uplink *uplink = &profile->network.uplink;
    if (rf_ip_equal(address, uplink->gateway) || rf_ip_equal(address, uplink->gateway6))
        return rf_strdup("the uplink's gateway");
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        if (rf_ip_equal(address, profile->cluster.nodes[i].endpoint))
            return rf_format("cluster.nodes[%zu]", i);
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *other = &profile->guests[i];
        if (rf_ip_equal(address, other->lan.address) || (i < index && (rf_ip_equal(address, other->public.address) ||
                                                                       rf_ip_equal(address, other->public.address6))))
            return rf_format("guests[%zu]", i);
    }
    return rf_rule_network_of(profile, address, profile->network.links_count);
}

static void check_address(const struct rf_rule_run *run, size_t index, const char *name, const char *address)
{
    const struct rf_uplink *uplink = &run->profile->network.uplink;
    rf_autofree char *key = rf_format("guests[%zu].public.%s", index, name);
    rf_autofree char *owner = owner_of(run->profile, index, address);
    if (rf_ip_equal(address, uplink->address) || rf_ip_equal(address, uplink->address6))
        rf_rule_report(run, key, "%s is the node's own address; remove this key to forward its ports", address);
    else if (owner)
        rf_rule_report(run, key, "%s belongs to %s; a guest needs an additional address of its own", address, owner);
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        if (rf_ip_equal(address, uplink->extra_addresses.items[i]))
            rf_rule_report(run, key, "%s is also in network.uplink.extra_addresses; remove it there", address);
    if (rf_same(rf_ip_family(address) == RF_IPV4 ? uplink->address : uplink->address6, "none"))
        rf_rule_report(run, key, "network.uplink.%s is `none`, so this address cannot be reached", name);
}

static bool name_is_taken(const rf_profile *profile, const struct rf_guest *guest)
{
    const char *name = guest->public.dns_name;
    const bool own = has_own_address(guest);
    bool taken = own && (strcasecmp(name, profile->node.hostname ?: "") == 0 ||
                         strcasecmp(name, profile->access.vpn.endpoint ?: "") == 0);
    for (const struct rf_guest *other = profile->guests; other < profile->guests + profile->guests_count; other++)
        taken |=
            (own && strcasecmp(name, rf_json_field(other->settings, "host")) == 0) ||
            (other < guest && (own || has_own_address(other)) && strcasecmp(name, other->public.dns_name ?: "") == 0);
    return taken;
}

static void check_guest(const struct rf_rule_run *run, size_t index)
{
    const struct rf_guest *guest = &run->profile->guests[index];
    const struct rf_public *public = &guest->public;
    rf_autofree char *key = rf_format("guests[%zu].public", index), *six = rf_format("%s.address6", key);
    rf_autofree char *name = rf_format("%s.dns_name", key);
    if (public->address)
        check_address(run, index, "address", public->address);
    if (public->address6 && run->profile->cluster.id)
        rf_rule_report(run, six, "a cluster forwards only IPv4 to its guests; remove this key");
    else if (public->address6 && runs_containers(guest))
        rf_rule_report(run, six, "the containers of the recipe %s have no IPv6; remove this key", guest->recipe);
    else if (public->address6 && !guest->ipv6)
        rf_rule_report(run, six, "the guest has no IPv6; add `ipv6: true` to it");
    else if (public->address6)
        check_address(run, index, "address6", public->address6);
    if (public->dns_name && name_is_taken(run->profile, guest))
        rf_rule_report(run, name, "%s must point to another address, the node's or a guest's; choose another name",
                       public->dns_name);
    check_sources(run, key, &public->from);
    for (size_t i = 0; i < public->ports_count; i++)
        check_port(run, index, i);
}

void rf_rule_public(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->guests_count; i++)
        check_guest(run, i);
}
