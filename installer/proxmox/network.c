/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The answer's table "network": DHCP, or one static address with one gateway and one DNS server. */
#include "base/core/memory.h"
#include "installer/proxmox/answer.h"
#include "postinstall/uplink/net_state.h"
#include "profiles/values/spelling.h"

#include <string.h>
#include <strings.h>

struct family {
    const char *address, *gateway, *address_key, *gateway_key;
};

static struct family family_of(const struct rf_uplink *uplink)
{
    if (uplink->address && strcmp(uplink->address, "none") == 0)
        return (struct family){uplink->address6, uplink->gateway6, "network.uplink.address6",
                               "network.uplink.gateway6"};
    return (struct family){uplink->address, uplink->gateway, "network.uplink.address", "network.uplink.gateway"};
}

static bool uses_dhcp(const struct rf_uplink *uplink)
{
    return !uplink->address || strcmp(uplink->address, "dhcp") == 0;
}

void rf_answer_check_network(const rf_profile *profile, rf_problems *problems)
{
    static const char unreachable[] = "the installer of Proxmox VE cannot set this up, so the server might be "
                                      "unreachable; remove the key and configure it after the installation";
    const struct rf_uplink *uplink = &profile->network.uplink;
    const struct family family = family_of(uplink);
    if (uplink->vlan)
        rf_profile_problem_key(profile, problems, "network.uplink.vlan", "%s", unreachable);
    if (uplink->bond.members.count)
        rf_profile_problem_key(profile, problems, "network.uplink.bond", "%s", unreachable);
    if (!uses_dhcp(uplink) && (!rf_ip_family(family.address) || !family.gateway || !uplink->dns.count))
        rf_profile_problem(profile, problems, family.address_key,
                           "without DHCP, Proxmox VE requires a static address, a gateway and a DNS server");
}

static const char *routed_interface(const rf_machine *machine)
{
    const json_t *route = rf_net_default_route(machine->network, NULL, RF_IPV4);
    return rf_json_string(route ? route : rf_net_default_route(machine->network, NULL, RF_IPV6), "interface");
}

/* The NIC that the profile names, else the one with the default route, else the only one with a link; or NULL. */
static const struct rf_nic *uplink_nic(const struct rf_uplink *uplink, const rf_machine *machine)
{
    const char *routed = routed_interface(machine);
    const struct rf_nic *linked = NULL;
    size_t links = 0;
    for (size_t i = 0; i < machine->nics_count; i++) {
        const struct rf_nic *nic = &machine->nics[i];
        if (!nic->mac)
            continue;
        if (uplink->match_mac ? strcasecmp(nic->mac, uplink->match_mac) == 0 : routed && strcmp(nic->name, routed) == 0)
            return nic;
        if (nic->carrier && !links++)
            linked = nic;
    }
    return !uplink->match_mac && links == 1 ? linked : NULL;
}

/* Whether the inventory has addresses, but shows no IPv4 lease. */
static bool lacks_lease(const rf_machine *machine)
{
    const json_t *entry;
    for (size_t i = 0; (entry = rf_net_next_address(machine->network, NULL, &i));)
        if (rf_ip_family(rf_json_string(entry, "address")) == RF_IPV4 && rf_json_true(entry, "dynamic"))
            return false;
    return rf_net_has_address(machine->network, NULL);
}

static json_t *static_table(const rf_profile *profile, const struct rf_nic *nic, struct rf_answer *answer)
{
    const struct rf_uplink *uplink = &profile->network.uplink;
    const struct family family = family_of(uplink);
    rf_autofree char *mac = rf_spell_lower(nic->mac), *digits = rf_replace(mac, ":", "");
    rf_answer_use(answer, "network.uplink.match");
    rf_answer_use(answer, family.address_key);
    rf_answer_use(answer, family.gateway_key);
    rf_answer_use(answer, "network.uplink.dns[0]");
    return json_pack("{s:s,s:s,s:s,s:s,s:{s:o}}", "source", "from-answer", "cidr", family.address, "gateway",
                     family.gateway, "dns", uplink->dns.items[0], "filter", "ID_NET_NAME_MAC",
                     json_sprintf("enx%s", digits));
}

void rf_answer_network(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                       rf_problems *problems)
{
    const struct rf_uplink *uplink = &profile->network.uplink;
    const struct rf_nic *nic = uplink_nic(uplink, machine);
    rf_answer_use(answer, "network.uplink.address");
    /* A Richtfest node would inherit the live system's static address; Proxmox VE would be unreachable. */
    if (!uplink->address && lacks_lease(machine))
        rf_profile_problem(
            profile, problems, "network.uplink.address",
            "the inventory shows no DHCP lease; set the static address, or `dhcp` if the network has it");
    else if (uses_dhcp(uplink))
        json_object_set_new(answer->tables, "network", json_pack("{s:s}", "source", "from-dhcp"));
    else if (nic)
        json_object_set_new(answer->tables, "network", static_table(profile, nic, answer));
    else
        rf_profile_problem(profile, problems, "network.uplink.match.mac",
                           "cannot identify the uplink; set this key to the MAC address of a NIC in the inventory");
}
