/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who may speak to the node itself. */
#include "postinstall/network/firewall.h"

#include "base/core/memory.h"
#include "postinstall/network/cluster_rules.h"
#include "postinstall/network/custom_rules.h"
#include "postinstall/network/ipv6_rules.h"
#include "postinstall/network/isolation_lan.h"
#include "postinstall/network/public_rules.h"
#include "postinstall/network/ruleset.h"
#include "postinstall/network/sources.h"
#include "postinstall/network/vpn.h"
#include "postinstall/network/vpn_sites.h"
#include "postinstall/uplink/links.h"

/* Nothing comes from a guest's port itself: it has no address, and what its guest says comes in by the bridge. But a bridge hands frames for
 * 01:80:c2:00:00:0e (LLDP) to the port, past every hook of its own (br_handle_frame, net/bridge/br_input.c): one router advertisement
 * that way, and the guest is the node's IPv6 router. Asked before all else, connections that are known included. */
#define PORTS "{ \"" RF_PORT_PREFIX "*\", \"" RF_LAN_PORT_PREFIX "*\" }"

/* Other ports have names that nobody here knows: those of machines made by hand, and a bridge's own card, whose network the node may have no
 * address in. But nobody sends IP or ARP to the addresses that bridges keep among themselves (IEEE 802.1Q, table 8-1). */
#define RESERVED "ether daddr 01:80:c2:00:00:00-01:80:c2:00:00:0f drop"

/* nft(8); ICMPv6 types that IPv6 cannot do without: RFC 4890, 4.4. DHCP: RFC 2131, RFC 8415. */
static const char input[] = "    chain input {\n"
                            "        type filter hook input priority filter; policy drop;\n"
                            "        iif lo accept\n"
                            "        iifname " PORTS " drop\n"
                            "        " RESERVED "\n"
                            "        ct state vmap { established : accept, related : accept, invalid : drop }\n";

static const char world[] =
    "        icmp type { echo-request, destination-unreachable, time-exceeded, parameter-problem } accept\n"
    "        icmpv6 type { echo-request, destination-unreachable, packet-too-big, time-exceeded, parameter-problem } "
    "accept\n"
    "        icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit "
    "255 "
    "accept\n"
    "        icmpv6 type { mld-listener-query, mld-listener-report, mld2-listener-report } ip6 saddr fe80::/10 accept\n"
    "        udp sport 67 udp dport 68 accept comment \"DHCP client\"\n"
    "        ip6 saddr fe80::/10 udp sport 547 udp dport 546 accept comment \"DHCPv6 client\"\n"
    "        tcp dport { 22, 9090 } accept comment \"SSH, Cockpit\"\n";

static const char guests[] = "    chain guests {\n"
                             "        udp dport { 53, 67 } accept comment \"DNS, DHCP\"\n"
                             "        tcp dport 53 accept comment \"DNS\"\n"
                             "        icmp type echo-request accept\n";

static const char proxy[] = "        tcp dport { 80, 443 } accept comment \"published names\"\n";

/* Linux answers ARP on every interface that is up, for every address that it has (arp_ignore, ip-sysctl). */
static char *arp(const rf_node_model *model)
{
    rf_autofree char *silent = model ? rf_lan_silent(model) : rf_strdup("");
    return rf_format("    chain input {\n"
                     "        type filter hook input priority filter; policy accept;\n"
                     "        iifname " PORTS " drop\n%s"
                     "        " RESERVED "\n    }\n",
                     silent);
}

/* A host on a storage link may ping the node. It reaches a service only if that service's `from` lists it. */
static void append_links(char **text, const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    rf_autofree char *links = rf_links_networks(model);
    if (!links)
        return;
    if (rf_sources_have_address(&profile->access.ssh.from))
        rf_append(text, "        ip saddr { %s } tcp dport 22 accept\n", links);
    if (rf_sources_have_address(&profile->access.cockpit.from))
        rf_append(text, "        ip saddr { %s } tcp dport 9090 accept\n", links);
    rf_append(text,
              "        ip saddr { %s } meta l4proto udp drop comment \"storage links\"\n"
              "        ip saddr { %s } tcp dport != " RF_METRICS_PORT " drop\n",
              links, links);
}

static char *node(const rf_node_model *model)
{
    bool published = model && rf_node_published(model);
    rf_autofree char *silent = model ? rf_lan_silent(model) : rf_strdup("");
    char *text = rf_strdup(input);
    rf_public_rules_input(&text, model);
    rf_append(&text, "        iifname \"" RF_NETWORK_BRIDGE "\" goto guests\n%s", silent);
    rf_autofree char *sites = model ? rf_vpn_sites(model->profile) : NULL;
    if (sites) /* `from: [vpn]` means the peers, not a whole office */
        rf_append(&text, "        iifname \"" RF_VPN_INTERFACE "\" ip saddr { %s } drop\n", sites);
    rf_cluster_rules_input(&text, model);
    if (model)
        append_links(&text, model);
    if (model && rf_vpn_uses_node_dns(model))
        rf_append(&text, "        iifname \"" RF_VPN_INTERFACE "\" meta l4proto { tcp, udp } th dport 53 accept\n");
    rf_append(&text, "%s%s", world, published ? proxy : "");
    if (model && rf_node_vpn(model))
        rf_append(&text, "        udp dport %u accept comment \"WireGuard\"\n", model->profile->access.vpn.port);
    if (model)
        rf_sources_rules(&text, &model->profile->monitoring.metrics_from,
                         "tcp dport " RF_METRICS_PORT " accept comment \"metrics\"");
    rf_append(&text, "    }\n\n%s%s", guests, published ? proxy : "");
    rf_ipv6_rules_input(&text, model);
    rf_append(&text, "        drop\n    }\n");
    rf_cluster_rules_node(&text, model);
    return text;
}

static char *body(const rf_node_model *model, size_t table)
{
    return table ? arp(model) : node(model);
}

static const struct rf_ruleset ruleset = {.path = RF_FIREWALL_FILE,
                                          .tables = (const char *const[]){"inet richtfest", "arp richtfest", NULL},
                                          .body = body,
                                          .tail = "\ninclude \"" RF_RULESETS_DIR "/*.nft\"\n"};

char *rf_firewall_text(const rf_node_model *model)
{
    return rf_ruleset_text(&ruleset, model);
}

static enum rf_probe firewall_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return rf_ruleset_probe(&ruleset, arg, env, err);
}

static int load(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    rf_autofree char *path = rf_node_path(model, "%s", RF_FIREWALL_FILE);
    if (!rf_custom_rules_exist(model->root))
        return rf_ruleset_apply(&ruleset, model, env, err);
    return rf_ruleset_write(&ruleset, model, err) < 0
               ? -1
               : rf_run_argv(env->runner, RF_ARGV(RF_FIREWALL_LOADER, path), err);
}

static int firewall_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    if (load(env, arg, err) < 0)
        return -1;
    return rf_lan_teach(arg, env, err); /* the file loads those of the guests anew, too */
}

const struct rf_step_ops rf_step_firewall = {"firewall", firewall_probe, firewall_apply, NULL};
