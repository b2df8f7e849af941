/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/public_rules.h"

#include "base/core/memory.h"
#include "postinstall/model/ipv6.h"
#include "postinstall/network/cluster_rules.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/protected.h"
#include "postinstall/network/vpn_sites.h"
#include "postinstall/uplink/links.h"
#include "profiles/schema/public.h"

#include <string.h>

enum { TCP_IP_HEADERS = 40 };

#define BRIDGE "\"" RF_NETWORK_BRIDGE "\""
#define MESH "\"" RF_MESH_PREFIX "*\""
#define OUTSIDE "oifname != { " BRIDGE ", \"" RF_VPN_INTERFACE "\" } oifname != " MESH
#define PRIVATE "{ 10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16 }"
#define DUMMY_ADDRESS "192.0.0.8" /* RFC 7600 */

static const char *nft_family(enum rf_family family)
{
    return family == RF_IPV4 ? "ip" : "ip6";
}

static char *private_address(const struct rf_node_guest *guest, enum rf_family family)
{
    return family == RF_IPV4 ? rf_strdup(guest->address) : rf_guest_address6(guest);
}

static const char *own_address(const struct rf_node_guest *guest, enum rf_family family)
{
    return rf_public_address(guest->node->profile, guest->asked, family);
}

/* "a, b" of the guests' own addresses, or NULL. */
static char *own_addresses(const rf_node_model *model, enum rf_family family)
{
    char *list = NULL;
    for (size_t i = 0; i < model->guests_count; i++)
        if (own_address(&model->guests[i], family))
            rf_append(&list, "%s%s", list ? ", " : "", own_address(&model->guests[i], family));
    return list;
}

/* "a, b" of the public guests' private IPv4 addresses if the front must see their traffic; else NULL. */
static char *routed_to_front(const rf_node_model *model)
{
    char *list = NULL;
    for (size_t i = 0; model->cluster && i < model->guests_count; i++)
        if (rf_guest_is_public(model->profile, model->guests[i].asked))
            rf_append(&list, "%s%s", list ? ", " : "", model->guests[i].address);
    return list;
}

/* "a, b" of the IPv4 networks that are reached without translation. */
static char *inside(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    rf_autofree char *sites = rf_vpn_sites(profile);
    const char *const others[] = {rf_node_vpn(model) ? profile->access.vpn.subnet : NULL, sites,
                                  model->cluster ? profile->cluster.subnet : NULL};
    char *list = rf_strdup(profile->network.guests.subnet);
    for (size_t i = 0; i < RF_COUNT(others); i++)
        if (others[i])
            rf_append(&list, ", %s", others[i]);
    return list;
}

/* The node's SSH, web page and proxy would answer on the ports that are not forwarded. */
void rf_public_rules_input(char **text, const rf_node_model *model)
{
    for (enum rf_family family = RF_IPV4; model && family <= RF_IPV6; family <<= 1) {
        rf_autofree char *own = own_addresses(model, family);
        if (own)
            rf_append(text, "        %s daddr { %s } meta l4proto { tcp, udp } drop comment \"guests' addresses\"\n",
                      nft_family(family), own);
    }
}

static void append_mesh_forward(char **text, const rf_node_model *model, const char *guests)
{
    rf_autofree char *networks = inside(model), *own = own_addresses(model, RF_IPV4);
    rf_autofree char *in = rf_format("ip daddr { %s } ip saddr != { %s }", guests, networks);
    rf_autofree char *out = rf_format("ip saddr { %s } ip daddr != { %s }", guests, networks);
    rf_append(text,
              "        iifname " MESH " oifname " BRIDGE " %s accept\n"
              "        iifname " BRIDGE " oifname " MESH " %s goto outward\n"
              "        iifname " MESH " " OUTSIDE " %s ct state != invalid goto outward\n"
              "        oifname " MESH " %s ct state { established, related } accept\n",
              in, out, out, in);
    if (own)
        rf_append(text,
                  "        iifname " BRIDGE " oifname " MESH " ip daddr { %s } accept\n"
                  "        iifname " MESH " oifname " BRIDGE " ip saddr { %s } ct state established accept\n",
                  own, own);
}

/* A new front or a rebooted node must not take a connection to a public port for an outgoing one, which no revocation
 * would end. */
static void append_unknown_connections(char **text, const rf_node_model *model)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1) {
            rf_autofree char *address = private_address(guest, family);
            if (rf_public_families(model->profile, guest->asked) & family)
                rf_append(text, "        " OUTSIDE " %s saddr %s ct state new " RF_TCP_REPLY " reject with tcp reset\n",
                          nft_family(family), address);
        }
}

/* The first rule is there without public guests too, for the connections of the last one. */
void rf_public_rules_forward(char **text, const rf_node_model *model)
{
    rf_autofree char *guests = routed_to_front(model);
    rf_append(text, "        ct mark " RF_PUBLIC_MARK " goto public_connections\n");
    append_unknown_connections(text, model);
    if (guests)
        append_mesh_forward(text, model, guests);
}

/* The reply to a client inside must pass the translating node again. The client appears as the address that it called,
 * but never as the gateway, which guests trust. A member that hosts the guest would drop a packet with its own
 * address. */
static void append_hairpin(char **text, const rf_node_model *model)
{
    static const char rule[] = "        ct mark " RF_PUBLIC_MARK " %s saddr %s snat %s to ct original %s daddr\n";
    rf_autofree char *networks = inside(model), *network6 = rf_guest_network6(model);
    rf_autofree char *clients = rf_format("{ %s }", model->cluster ? networks : model->profile->network.guests.subnet);
    rf_autofree char *gateway = rf_subnet_node(&model->subnet);
    rf_append(text, "        ct mark " RF_PUBLIC_MARK " ip saddr %s ct original ip daddr %s snat ip to %s\n", clients,
              gateway, model->cluster ? model->cluster->self->address : DUMMY_ADDRESS);
    rf_append(text, rule, "ip", clients, "ip", "ip");
    if (model->cluster)
        rf_append(text, rule, "ip", "@" RF_MEMBERS_SET, "ip", "ip");
    if (rf_profile_has_ipv6_guests(model->profile))
        rf_append(text, rule, "ip6", network6, "ip6", "ip6");
}

static const char *numbers_of(const struct rf_public_port *port)
{
    return strchr(port->port, '/') + 1;
}

/* Another guest that sent from such a port of the node's address would receive that client's datagrams. */
static void append_reserved_ports(char **text, const struct rf_node_guest *guest, enum rf_family family)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_public *public = &guest->asked->public;
    if (own_address(guest, family) || !(rf_public_families(profile, guest->asked) & family))
        return;
    rf_autofree char *address = private_address(guest, family), *network6 = rf_guest_network6(guest->node);
    const char *ip = nft_family(family), *guests = family == RF_IPV4 ? profile->network.guests.subnet : network6;
    for (size_t i = 0; i < public->ports_count; i++)
        if (rf_starts_with(public->ports[i].port, "udp/"))
            rf_append(text, "        %s saddr %s %s saddr != %s udp sport %s " OUTSIDE " masquerade fully-random\n", ip,
                      guests, ip, address, numbers_of(&public->ports[i]));
}

void rf_public_rules_nat(char **text, const rf_node_model *model)
{
    if (rf_profile_has_public(model->profile))
        append_hairpin(text, model);
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1) {
            const char *own = own_address(guest, family), *ip = nft_family(family);
            rf_autofree char *source = private_address(guest, family);
            /* A host in a private network has no route to a public address of this server. */
            const char *except = family == RF_IPV4 && rf_ip_is_public(own) ? " ip daddr != " PRIVATE : "";
            if (own)
                rf_append(text, "        %s saddr %s%s " OUTSIDE " snat %s to %s\n", ip, source, except, ip, own);
        }
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1)
            append_reserved_ports(text, guest, family);
}

/* One port of a guest, for one address family and source. */
struct forward {
    const struct rf_node_guest *guest;
    const struct rf_public_port *port;
    enum rf_family family;
    const char *source; /* NULL: everyone */
};

typedef void forward_writer(void *output, const struct forward *forward);

/* One rule for each source, because nft refuses a set with overlapping networks. */
static void append_forwards(void *output, const struct rf_node_guest *guest, enum rf_family family,
                            forward_writer *write)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_public *public = &guest->asked->public;
    for (size_t i = 0; (rf_public_families(profile, guest->asked) & family) && i < public->ports_count; i++) {
        const struct rf_sources *sources = rf_public_sources(guest->asked, &public->ports[i]);
        struct forward forward = {guest, &public->ports[i], family, NULL};
        if (!sources->count)
            write(output, &forward);
        for (size_t k = 0; k < sources->count; k++) {
            forward.source = rf_same(sources->items[k], RF_SOURCE_VPN) ? profile->access.vpn.subnet : sources->items[k];
            if (rf_ip_family(forward.source) == family)
                write(output, &forward);
        }
    }
}

static void append_addresses(char **text, const struct forward *forward, const char *prefix)
{
    const char *own = own_address(forward->guest, forward->family), *ip = nft_family(forward->family);
    rf_append(text, "        ");
    if (own)
        rf_append(text, "%s%s daddr %s ", prefix, ip, own);
    if (forward->source)
        rf_append(text, "%s%s saddr %s ", prefix, ip, forward->source);
}

static void write_translation(void *text, const struct forward *forward)
{
    const struct rf_public_port *port = forward->port;
    const bool six = forward->family == RF_IPV6;
    rf_autofree char *target = private_address(forward->guest, forward->family);
    append_addresses(text, forward, "");
    rf_append(text, "meta nfproto %s %s dport %s ct mark set " RF_PUBLIC_MARK " dnat %s to ", six ? "ipv6" : "ipv4",
              rf_port_span(port->port).protocol, numbers_of(port), nft_family(forward->family));
    if (port->to)
        rf_append(text, six ? "[%s]:%u\n" : "%s:%u\n", target, port->to);
    else
        rf_append(text, "%s\n", target);
}

static void write_permission(void *text, const struct forward *forward)
{
    const struct rf_public_port *port = forward->port;
    rf_autofree char *target = port->to ? rf_format("%u", port->to) : rf_strdup(numbers_of(port));
    append_addresses(text, forward, "ct original ");
    rf_append(text, "meta l4proto %s ct original proto-dst %s ct reply proto-src %s accept\n",
              rf_port_span(port->port).protocol, numbers_of(port), target);
}

static void write_udp_entry(void *list, const struct forward *forward)
{
    const struct rf_public_port *port = forward->port;
    rf_autofree char *target = private_address(forward->guest, forward->family);
    if (rf_starts_with(port->port, "udp/"))
        json_array_append_new(list, json_pack("{s:s,s:s,s:i,s:s*,s:s*}", "port", port->port, "target", target, "to",
                                              (int)port->to, "address", own_address(forward->guest, forward->family),
                                              "from", forward->source));
}

void rf_public_udp_forwards(json_t *list, const struct rf_node_guest *guest)
{
    for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1)
        append_forwards(list, guest, family, write_udp_entry);
}

/* Every packet is checked against the current profile. Deleting a revoked client's conntrack entry would not do: the
 * guest's next packet would revive the connection as an outgoing one. */
static void append_connections(char **text, const rf_node_model *model)
{
    rf_autofree char *jumps = rf_strdup("");
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1) {
            rf_autofree char *rules = NULL, *address = private_address(guest, family);
            const char *ip = nft_family(family);
            append_forwards(&rules, guest, family, write_permission);
            if (!rules)
                continue;
            rf_append(text, "\n    chain public_%s_%s {\n%s    }\n", ip, guest->asked->name, rules);
            rf_append(&jumps, "        ct reply %s saddr %s jump public_%s_%s\n", ip, address, ip, guest->asked->name);
        }
    rf_append(text,
              "\n    chain public_connections {\n%s"
              "        ct state related accept\n"
              "        meta l4proto tcp reject with tcp reset\n"
              "        drop\n"
              "    }\n",
              jumps);
}

static void append_translations(char **text, const rf_node_model *model, bool with_own_address)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        for (enum rf_family family = RF_IPV4; family <= RF_IPV6; family <<= 1)
            if ((own_address(guest, family) != NULL) == with_own_address)
                append_forwards(text, guest, family, write_translation);
}

/* Inside, the node's name and the public hostnames resolve to the gateway's address, so that forwards too. Its own
 * services for the guests stay. Every cluster member has that address, and translates for its own guests. */
static void append_gateway(char **text, const rf_node_model *model)
{
    rf_autofree char *gateway = rf_subnet_node(&model->subnet);
    rf_append(text, "        ip daddr %s meta l4proto { tcp, udp } th dport != { 53, 67 } goto public_shared\n",
              gateway);
}

/* The node's addresses may come by DHCP, so those that forward no ports are listed instead. The reverse path check
 * refuses a source from inside that arrives on the uplink. */
static void append_dnat(char **text, const rf_node_model *model)
{
    rf_autofree char *networks = inside(model), *network6 = rf_guest_network6(model);
    rf_autofree char *links = rf_links_networks(model);
    rf_autofree char *own = own_addresses(model, RF_IPV4), *own6 = own_addresses(model, RF_IPV6);
    rf_append(text, "\n    chain public_shared {\n");
    append_translations(text, model, false);
    rf_append(text, "    }\n\n    chain public {\n");
    append_translations(text, model, true);
    append_gateway(text, model);
    rf_append(text,
              "        ip daddr { 127.0.0.0/8, %s%s%s%s%s } accept\n"
              "        ip6 daddr { ::1, fe80::/10, %s%s%s } accept\n",
              networks, links ? ", " : "", links ?: "", own ? ", " : "", own ?: "", network6, own6 ? ", " : "",
              own6 ?: "");
    rf_append(text, "        goto public_shared\n"
                    "    }\n\n"
                    "    chain public_in {\n"
                    "        type nat hook prerouting priority dstnat; policy accept;\n"
                    "        fib daddr type local fib saddr . iif oif exists goto public\n"
                    "    }\n\n"
                    "    chain public_out {\n"
                    "        type nat hook output priority -100; policy accept;\n"
                    "        fib daddr type local goto public\n"
                    "    }\n");
}

/* The MSS must fit the mesh even while the guest runs on the front, because it may move. */
static void append_to_front(char **text, const rf_node_model *model, const char *guests)
{
    rf_autofree char *networks = inside(model), *own = own_addresses(model, RF_IPV4);
    const unsigned mss = rf_mesh_mtu(model->profile) - TCP_IP_HEADERS;
    rf_append(text,
              "\n    chain public_route {\n"
              "        type filter hook prerouting priority mangle; policy accept;\n"
              "        ip saddr { %s } ip daddr != { %s } meta mark set " RF_PUBLIC_MARK "\n",
              guests, networks);
    if (own)
        rf_append(text, "        iifname " BRIDGE " ip daddr { %s } meta mark set " RF_PUBLIC_MARK "\n", own);
    rf_append(text,
              "    }\n\n"
              "    chain public_mss {\n"
              "        type filter hook forward priority mangle; policy accept;\n"
              "        tcp flags & syn == syn ip saddr { %s } tcp option maxseg size set %u\n"
              "        tcp flags & syn == syn ip daddr { %s } tcp option maxseg size set %u\n"
              "    }\n",
              guests, mss, guests, mss);
}

void rf_public_rules_chains(char **text, const rf_node_model *model)
{
    rf_autofree char *guests = routed_to_front(model);
    append_connections(text, model);
    if (rf_profile_has_public(model->profile))
        append_dnat(text, model);
    if (guests)
        append_to_front(text, model, guests);
}
