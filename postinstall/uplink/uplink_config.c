/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys are those of systemd.network(5) and systemd.netdev(5). */
#include "postinstall/uplink/uplink_config.h"

#include "base/core/config_file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/links.h"
#include "profiles/schema/uplink.h"
#include "profiles/uplink_args.h"

#include <string.h>

#define WRITTEN "# Written by Richtfest from network.uplink.\n"
#define NO_IPV6 "LinkLocalAddressing=no\nIPv6AcceptRA=no\n"
#define DHCP4 "\n[DHCPv4]\nClientIdentifier=mac\nUseDomains=yes\n"

static void append_list(char **text, const char *key, const struct rf_texts *list)
{
    for (size_t i = 0; i < list->count; i++)
        rf_append(text, "%s=%s\n", key, list->items[i]);
}

static void append_static(char **text, const char *address, const char *gateway)
{
    if (rf_ip_family(address))
        rf_append(text, "\n[Address]\nAddress=%s\n", address);
    if (!gateway)
        return;
    rf_append(text, "\n[Route]\nGateway=%s\n", gateway);
    if (!rf_ip_overlap(address, gateway) && !rf_ip_overlap("fe80::/10", gateway))
        rf_append(text, "GatewayOnLink=yes\n");
}

/* A failover address may be routed to another server, so it must not become the source of outgoing or masqueraded
 * connections. The kernel skips IPv4 addresses with site scope (200) and deprecated IPv6 addresses. All IPv4
 * addresses of one subnet must have the same scope, which limits this to /32. */
static void append_extra(char **text, const char *address)
{
    struct rf_ip ip;
    rf_ip_parse(address, &ip);
    rf_append(text, "\n[Address]\nAddress=%.*s/%u\n", (int)strcspn(address, "/"), address, ip.prefix);
    if (ip.family == RF_IPV6)
        rf_append(text, "PreferredLifetime=0\n");
    else if (ip.prefix == 32)
        rf_append(text, "Scope=200\n");
}

static void append_clients(char **text, const struct rf_uplink *uplink, bool dhcp4, bool auto6)
{
    const char *dns = uplink->dns.count ? "UseDNS=no\n" : "", *ntp = uplink->ntp.count ? "UseNTP=no\n" : "";
    const bool static6 = rf_ip_family(uplink->address6);
    if (dhcp4)
        rf_append(text, DHCP4 "UseMTU=%s\n%s%s", uplink->mtu ? "no" : "yes", dns, ntp);
    if (auto6 && (*dns || *ntp))
        rf_append(text, "\n[DHCPv6]\n%s%s", dns, ntp);
    if ((auto6 && *dns) || (static6 && !uplink->gateway6))
        rf_append(text, "\n[IPv6AcceptRA]\n%s%s", dns, static6 ? "UseAutonomousPrefix=no\nDHCPv6Client=no\n" : "");
}

static char *addressing(const struct rf_uplink *uplink)
{
    static const char *const dhcp[2][2] = {{"no", "ipv6"}, {"ipv4", "yes"}};
    const unsigned families = rf_uplink_families(uplink);
    const bool dhcp4 = (families & RF_IPV4) && !rf_ip_family(uplink->address);
    const bool auto6 = (families & RF_IPV6) && !rf_ip_family(uplink->address6);
    char *text = rf_format("DHCP=%s\n", dhcp[dhcp4][auto6]);
    if (!(families & RF_IPV6))
        rf_append(&text, NO_IPV6);
    else if (uplink->gateway6)
        rf_append(&text, "IPv6AcceptRA=no\n");
    append_list(&text, "DNS", &uplink->dns);
    append_list(&text, "NTP", &uplink->ntp);
    append_static(&text, uplink->address, uplink->gateway);
    append_static(&text, uplink->address6, uplink->gateway6);
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        append_extra(&text, uplink->extra_addresses.items[i]);
    append_clients(&text, uplink, dhcp4, auto6);
    return text;
}

static char *with_mtu(char *text, unsigned mtu)
{
    if (mtu)
        rf_append(&text, "\n[Link]\nMTUBytes=%u\n", mtu);
    return text;
}

static char *network(const char *match, const char *body, unsigned mtu)
{
    return with_mtu(rf_format(WRITTEN "[Match]\n%s\n\n[Network]\n%s", match, body), mtu);
}

/* networkd would generate a MAC address, which the provider's switch and DHCP server do not know. */
static char *bond_netdev(const struct rf_uplink *uplink)
{
    char *text = rf_format(WRITTEN "[NetDev]\nName=" RF_UPLINK_BOND_DEVICE "\nKind=bond\nMACAddress=%s\n\n"
                                   "[Bond]\nMode=%s\nMIIMonitorSec=100ms\n",
                           uplink->bond.members.items[0], uplink->bond.mode ? uplink->bond.mode : "active-backup");
    if (uplink->bond.hash)
        rf_append(&text, "TransmitHashPolicy=%s\n", uplink->bond.hash);
    return text;
}

static void make_routed(struct rf_uplink_files *files, const struct rf_uplink *uplink, const char *link_vlans,
                        const char *body)
{
    rf_autofree char *macs = rf_uplink_macs(uplink), *match = rf_uplink_match(macs);
    if (uplink->vlan) {
        files->text[RF_FILE_VLAN_NETDEV] =
            rf_format(WRITTEN "[NetDev]\nName=" RF_UPLINK_VLAN_DEVICE "\nKind=vlan\n\n[VLAN]\nId=%u\n", uplink->vlan);
        files->text[RF_FILE_VLAN] = network("Name=" RF_UPLINK_VLAN_DEVICE, body, uplink->mtu);
        body = "VLAN=" RF_UPLINK_VLAN_DEVICE "\n" NO_IPV6;
    }
    rf_autofree char *trunk = rf_format("%s%s", link_vlans, body);
    body = trunk;
    if (uplink->bond.members.count) {
        files->text[RF_FILE_BOND_NETDEV] = bond_netdev(uplink);
        files->text[RF_FILE_BOND] = network("Name=" RF_UPLINK_BOND_DEVICE, body, uplink->mtu);
        body = "Bond=" RF_UPLINK_BOND_DEVICE "\n";
    }
    files->text[RF_FILE_NIC] = network(match, body, uplink->mtu);
}

static void make_bridged(struct rf_uplink_files *files, const struct rf_uplink *uplink, const struct rf_bridge *bridge,
                         const char *body)
{
    char device[16];
    rf_bridge_device(bridge, device);
    rf_autofree char *match = rf_format("Name=%s", device);
    files->text[RF_FILE_BRIDGE_NETDEV] = rf_bridge_netdev_text(WRITTEN, bridge, uplink->match_mac);
    files->text[RF_FILE_BRIDGE] = network(match, body, uplink->mtu);
    files->text[RF_FILE_NIC] = with_mtu(rf_bridge_port_text(WRITTEN, bridge, uplink->match_mac), uplink->mtu);
}

struct rf_uplink_files rf_uplink_config(const rf_profile *profile, const struct rf_uplink_files *current)
{
    struct rf_uplink_files files = {0};
    rf_autouplinkargs struct rf_uplink_args boot = {0};
    if (rf_uplink_args_parse(current->text[RF_FILE_BOOT_ARGS], &boot, NULL) < 0)
        rf_uplink_args_clear(&boot);
    const struct rf_uplink uplink = rf_uplink_merge(&profile->network.uplink, &boot.uplink);
    const struct rf_bridge *bridge = rf_bridge_uplink(profile);
    rf_autofree char *body = addressing(&uplink), *settings = rf_uplink_describe(&uplink);
    rf_autofree char *link_vlans = rf_strdup("");
    rf_links_append_uplink_vlans(&link_vlans, profile);
    if (bridge)
        make_bridged(&files, &uplink, bridge, body);
    else
        make_routed(&files, &uplink, link_vlans, body);
    rf_links_add_files(profile, &files, &settings);
    files.text[RF_FILE_BOOT_ARGS] = rf_strdup(current->text[RF_FILE_BOOT_ARGS]);
    if (strcmp(settings, RF_UPLINK_DEFAULT) != 0)
        files.text[RF_FILE_SETTINGS] = RF_STEAL(settings);
    rf_autofree char *selected = current->text[RF_FILE_OTHER_NICS] ? rf_uplink_files_macs(current) : NULL;
    if (selected && rf_uplink_is_automatic(&files)) {
        rf_uplink_pin(&files, selected);
        files.text[RF_FILE_EXCLUDED_NICS] = rf_strdup(current->text[RF_FILE_EXCLUDED_NICS]);
    }
    return files;
}

bool rf_uplink_is_automatic(const struct rf_uplink_files *files)
{
    rf_autofree char *any = rf_uplink_match(NULL);
    const char *nic = files->text[RF_FILE_NIC];
    return nic && !files->text[RF_FILE_BRIDGE] && (files->text[RF_FILE_OTHER_NICS] || strstr(nic, any));
}

/* UseGateway= does not cover a default route among a lease's classless routes; the metric does. */
void rf_uplink_pin(struct rf_uplink_files *files, const char *mac)
{
    rf_autofree char *before = rf_uplink_files_macs(files), *any = rf_uplink_match(NULL);
    rf_autofree char *from = rf_uplink_match(before), *to = rf_uplink_match(mac);
    rf_autofree char *others =
        rf_format("DHCP=yes\n" DHCP4 "UseMTU=yes\nUseGateway=no\nRoutesToDNS=no\nRoutesToNTP=no\nRouteMetric=%d\n\n"
                  "[IPv6AcceptRA]\nUseGateway=no\nRouteMetric=%d\n",
                  RF_OTHER_NIC_METRIC, RF_OTHER_NIC_METRIC);
    rf_uplink_files_set(files, RF_FILE_NIC, rf_replace(files->text[RF_FILE_NIC], from, to));
    rf_uplink_files_set(files, RF_FILE_OTHER_NICS, network(any, others, 0));
}

bool rf_uplink_is_outdated(const struct rf_uplink_files *files)
{
    const char *top = rf_uplink_files_top(files), *body = top ? strstr(top, "\n\n") : NULL;
    return body && strcmp(body, "\n\n[Network]\nDHCP=yes\n" DHCP4) == 0;
}

static unsigned families_of(const struct rf_uplink_files *files, const char *key)
{
    const char *cursor = rf_uplink_files_top(files);
    unsigned families = 0;
    for (char *value; (value = rf_config_next(&cursor, key)); free(value))
        families |= rf_ip_family(value);
    return families;
}

unsigned rf_uplink_static_families(const struct rf_uplink_files *files)
{
    return families_of(files, "Gateway");
}

bool rf_uplink_uses_dhcp4(const struct rf_uplink_files *files)
{
    const char *top = rf_uplink_files_top(files);
    rf_autofree char *dhcp = rf_config_value(top ? top : files->text[RF_FILE_LIVE], "DHCP");
    return dhcp && (strcmp(dhcp, "yes") == 0 || strcmp(dhcp, "ipv4") == 0);
}

unsigned rf_uplink_enabled_families(const struct rf_uplink_files *files)
{
    const char *top = rf_uplink_files_top(files);
    return families_of(files, "Address") | (rf_uplink_uses_dhcp4(files) ? RF_IPV4 : 0) |
           (top && strstr(top, NO_IPV6) ? 0 : RF_IPV6);
}
