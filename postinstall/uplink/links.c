/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/links.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/net_state.h"

#include <string.h>

#define WRITTEN "# Written by Richtfest from network.links.\n"
#define VLAN_PREFIX "rfs-"
#define DESCRIBED "; link " /* in the uplink's settings, before a link's name and address */

enum { ETHERNET_MTU = 1500 };

static bool on_nic(const struct rf_storage_link *link, const char *mac)
{
    return strcasecmp(link->mac ?: "", mac ?: "") == 0;
}

static void append_vlans(char **text, const rf_profile *profile, const char *mac)
{
    for (size_t i = 0; i < profile->network.links_count; i++)
        if (profile->network.links[i].vlan && on_nic(&profile->network.links[i], mac))
            rf_append(text, "VLAN=" VLAN_PREFIX "%s\n", profile->network.links[i].name);
}

void rf_links_append_uplink_vlans(char **text, const rf_profile *profile)
{
    append_vlans(text, profile, NULL);
}

/* A link without a carrier must not delay the boot. */
static char *network_text(const char *match, unsigned mtu, const char *address)
{
    char *text = rf_format(WRITTEN "[Match]\n%s\n\n[Link]\nRequiredForOnline=no\n", match);
    if (mtu)
        rf_append(&text, "MTUBytes=%u\n", mtu);
    rf_append(&text, "\n[Network]\nLinkLocalAddressing=no\nIPv6AcceptRA=no\nConfigureWithoutCarrier=yes\n");
    if (address)
        rf_append(&text, "Address=%s\n", address);
    return text;
}

/* One file serves all links on a NIC. It belongs to the first of them; the others get NULL. */
static char *nic_text(const rf_profile *profile, const struct rf_storage_link *link)
{
    const struct rf_storage_link *links = profile->network.links;
    const char *address = NULL;
    unsigned mtu = 0;
    for (const struct rf_storage_link *other = links; other < links + profile->network.links_count; other++) {
        if (!on_nic(other, link->mac))
            continue;
        if (other < link)
            return NULL;
        address = other->vlan ? address : other->address;
        mtu = (other->mtu ?: ETHERNET_MTU) > mtu ? other->mtu ?: ETHERNET_MTU : mtu;
    }
    rf_autofree char *match = rf_format("PermanentMACAddress=%s\nType=ether", link->mac);
    char *text = network_text(match, mtu, address);
    append_vlans(&text, profile, link->mac);
    return text;
}

/* The comment makes the text change with the parent, which an existing VLAN cannot. */
static void add_vlan(char **texts, const struct rf_storage_link *link)
{
    rf_autofree char *match = rf_format("Name=" VLAN_PREFIX "%s", link->name);
    texts[RF_LINK_NETDEV] = rf_format(WRITTEN "# Parent: %s\n[NetDev]\n%s\nKind=vlan\n\n[VLAN]\nId=%u\n",
                                      link->mac ?: "uplink", match, link->vlan);
    texts[RF_LINK_VLAN] = network_text(match, link->mtu ?: ETHERNET_MTU, link->address);
}

static void describe(char **settings, const struct rf_storage_link *link)
{
    rf_append(settings, DESCRIBED "%s %s", link->name, link->address);
    if (link->mac)
        rf_append(settings, " on %s", link->mac);
    if (link->vlan)
        rf_append(settings, ", VLAN %u", link->vlan);
    if (link->mtu)
        rf_append(settings, ", MTU %u", link->mtu);
}

void rf_links_add_files(const rf_profile *profile, struct rf_uplink_files *files, char **settings)
{
    const unsigned uplink_mtu = profile->network.uplink.mtu;
    for (size_t i = 0; i < profile->network.links_count && i < RF_LINKS_MAX; i++) {
        struct rf_storage_link link = profile->network.links[i];
        char **texts = &files->text[RF_FILE_LINKS + i * RF_LINK_FILES];
        if (!link.name || !link.address) /* a profile with mistakes */
            continue;
        describe(settings, &link);
        if (link.mac)
            texts[RF_LINK_NIC] = nic_text(profile, &profile->network.links[i]);
        else if (!link.mtu && uplink_mtu < ETHERNET_MTU)
            link.mtu = uplink_mtu;
        if (link.vlan)
            add_vlan(texts, &link);
    }
}

static bool mentions(const struct rf_uplink_files *files, const char *text)
{
    for (unsigned i = RF_FILE_LINKS; i <= RF_FILE_LINKS_LAST; i++)
        if (files->text[i] && strcasestr(files->text[i], text))
            return true;
    return false;
}

bool rf_links_keep_vlan(const struct rf_uplink_files *old, const struct rf_uplink_files *files, const char *netdev)
{
    rf_autofree char *before = rf_uplink_files_macs(old), *after = rf_uplink_files_macs(files);
    const bool same_uplink = strcasecmp(before ?: "", after ?: "") == 0 &&
                             rf_uplink_file_equal(old, files, RF_FILE_BOND_NETDEV) &&
                             rf_uplink_file_equal(old, files, RF_FILE_FALLBACK_NIC);
    return mentions(files, netdev) && (same_uplink || !strstr(netdev, "# Parent: uplink\n"));
}

/* A NIC that has vanished since must not block a repair of the uplink. */
int rf_links_check_nics(const rf_node_model *model, const struct rf_uplink_files *current, rf_error **err)
{
    for (size_t i = 0; i < model->profile->network.links_count; i++) {
        const struct rf_storage_link *link = &model->profile->network.links[i];
        rf_autofree char *nic = rf_card_named(model, link->mac), *all = rf_cards_text(model);
        if (link->mac && !nic && !mentions(current, link->mac))
            return rf_fail(err, RF_BAD_MACHINE,
                           "link %s: no NIC has the MAC address %s; available NICs: %s. The network was not changed",
                           link->name, link->mac, all);
    }
    return 0;
}

static void add_network(json_t *networks, const char *address)
{
    struct rf_prefix prefix;
    if (!rf_prefix_parse(address, &prefix))
        return;
    rf_autofree char *first = rf_subnet_address(&(struct rf_subnet){prefix.address & prefix.mask, prefix.length}, 0);
    rf_autofree char *network = rf_format("%s/%u", first, prefix.length);
    for (size_t i = json_array_size(networks); i-- > 0;) { /* nft refuses overlapping networks */
        struct rf_prefix other;
        const char *text = json_string_value(json_array_get(networks, i));
        if (!rf_ip_overlap(network, text) || !rf_prefix_parse(text, &other))
            continue;
        if (other.length <= prefix.length)
            return;
        json_array_remove(networks, i);
    }
    json_array_append_new(networks, json_string(network));
}

char *rf_links_networks(const rf_node_model *model)
{
    rf_autojson json_t *networks = json_array();
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read(model->root);
    char address[sizeof("255.255.255.255/32")];
    for (size_t i = 0; i < model->profile->network.links_count; i++)
        add_network(networks, model->profile->network.links[i].address);
    for (const char *at = current.text[RF_FILE_SETTINGS]; at && (at = strstr(at, DESCRIBED)); at++)
        if (sscanf(at, DESCRIBED "%*s %18[0-9./]", address) == 1)
            add_network(networks, address);
    return rf_json_join(networks, ", ");
}

bool rf_links_configured(const json_t *uplink_facts)
{
    return strstr(rf_json_string(uplink_facts, "settings") ?: "", DESCRIBED) != NULL;
}

json_t *rf_links_json(const rf_profile *profile)
{
    json_t *list = json_array();
    for (size_t i = 0; i < profile->network.links_count; i++) {
        const struct rf_storage_link *link = &profile->network.links[i];
        json_array_append_new(list, json_pack("{s:s,s:s,s:s?,s:o?,s:o?}", "name", link->name, "address", link->address,
                                              "mac", link->mac, "vlan", link->vlan ? json_integer(link->vlan) : NULL,
                                              "mtu", link->mtu ? json_integer(link->mtu) : NULL));
    }
    return list;
}

static const char *interface_with(const json_t *state, const char *address)
{
    size_t index = 0;
    for (const json_t *entry; (entry = rf_net_next_address(state, NULL, &index));)
        if (rf_ip_equal(rf_json_string(entry, "address"), address))
            return rf_json_string(entry, "interface");
    return NULL;
}

static json_t *problem_of(const rf_node_model *model, const json_t *link, const char *interface)
{
    if (!interface)
        return json_sprintf("no interface has %s; check `mac` in network.links, and run `richtfest apply --node`",
                            rf_json_field(link, "address"));
    if (!rf_card_carrier(model, interface))
        return json_sprintf("%s has no carrier; check the cable and the switch port", interface);
    rf_autofree char *path = rf_node_path(model, "/sys/class/net/%s/mtu", interface), *mtu = rf_read_line(path);
    const json_int_t wanted = rf_json_integer(link, "mtu", 0);
    if (wanted && mtu && atoi(mtu) != wanted)
        return json_sprintf("%s has an MTU of %s instead of %d; check what the NIC supports", interface, mtu,
                            (int)wanted);
    return NULL;
}

json_t *rf_links_status(const rf_node_model *model, rf_runner *runner)
{
    json_t *list = rf_links_json(model->profile);
    rf_autojson json_t *state = json_array_size(list) ? rf_net_state(runner) : NULL;
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *link = json_array_get(list, i);
        const char *interface = interface_with(state, rf_json_string(link, "address"));
        json_object_update_new(
            link, json_pack("{s:s?,s:o*}", "interface", interface, "problem", problem_of(model, link, interface)));
    }
    return list;
}
