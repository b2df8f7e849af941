/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/preflight.h"

#include "base/core/memory.h"
#include "postinstall/model/node.h"
#include "postinstall/uplink/net_state.h"
#include "profiles/schema/public.h"
#include "profiles/schema/uplink.h"

#include <string.h>

#define UPLINK "network.uplink"

struct check {
    const rf_profile *profile;
    const struct rf_uplink *uplink;
    const rf_machine *machine;
    enum rf_preflight_stage stage;
    rf_problems *errors, *warnings;
    rf_problems *fatal; /* errors for a first installation, else warnings */
};

static char *nics_text(const rf_machine *machine)
{
    char *text = NULL;
    for (size_t i = 0; i < machine->nics_count; i++) {
        const struct rf_nic *nic = &machine->nics[i];
        rf_append(&text, "%s%s %s%s", i ? ", " : "", nic->name, nic->mac ? nic->mac : "-",
                  nic->carrier ? "" : " (no carrier)");
    }
    return text;
}

static bool has_nic(const rf_machine *machine, const char *mac, bool carrier)
{
    for (size_t i = 0; i < machine->nics_count; i++) {
        const struct rf_nic *nic = &machine->nics[i];
        if ((!mac || (nic->mac && strcasecmp(nic->mac, mac) == 0)) && (!carrier || nic->carrier))
            return true;
    }
    return false;
}

static bool check_mac(const struct check *check, const char *key, const char *mac)
{
    rf_autofree char *all = nics_text(check->machine);
    if (has_nic(check->machine, mac, false))
        return true;
    rf_profile_problem(check->profile, check->fatal, key, "no NIC has the MAC address %s; choose from: %s", mac, all);
    return false;
}

/* Addresses and carriers mean something only after the live system has brought the NICs up. */
static bool is_managed(const rf_machine *machine)
{
    return rf_json_true(machine->network, "managed");
}

static bool check_nics(const struct check *check)
{
    const rf_machine *machine = check->machine;
    rf_autofree char *all = nics_text(machine);
    if (!machine->nics_count) { /* another system may lack a driver that the node has */
        rf_profile_problem(check->profile, machine->environment == RF_ENV_LIVE ? check->fatal : check->warnings, UPLINK,
                           "no NIC was found, so the node would be unreachable; attach one, or look for a missing "
                           "driver or firmware file in `dmesg`");
        return false;
    }
    bool found = check_mac(check, UPLINK ".match.mac", check->uplink->match_mac);
    for (size_t i = 0; i < check->uplink->bond.members.count; i++)
        found &= check_mac(check, UPLINK ".bond.members", check->uplink->bond.members.items[i]);
    if (!found || (machine->network && !is_managed(machine)))
        return found;
    if (check->uplink->match_carrier != RF_YES || has_nic(machine, check->uplink->match_mac, true))
        return true;
    rf_profile_problem(check->profile, check->fatal, UPLINK ".match.carrier",
                       "no matching NIC has a carrier (%s); check the cable and the switch port", all);
    return false;
}

static void check_choice(const struct check *check, const json_t *route)
{
    const rf_machine *machine = check->machine;
    const char *interface = rf_json_string(route, "interface");
    const json_t *address = rf_net_next_address(machine->network, interface, &(size_t){0});
    size_t connected = 0;
    for (size_t i = 0; i < machine->nics_count; i++)
        connected += machine->nics[i].carrier;
    if (connected > 1 && !check->uplink->match_mac && !check->uplink->bond.members.count &&
        rf_json_true(address, "dynamic") && !rf_net_has_public_address(machine->network, interface))
        rf_profile_problem(check->profile, check->warnings, UPLINK ".match",
                           "several NICs are connected, and %s holds the default route with the private address %s; if "
                           "another NIC is the uplink, set `match.mac` or its static `address`",
                           interface, rf_json_string(address, "address"));
}

/* `plan` does not apply the profile, so a static address need not be assigned yet. */
static void check_connection(const struct check *check)
{
    const json_t *network = check->machine->network;
    const char *failure = rf_json_string(network, "failure");
    const json_t *route = rf_net_default_route(network, NULL, RF_IPV4);
    rf_autofree char *settings = rf_uplink_describe(check->uplink);
    if (!failure && !rf_net_has_address(network, NULL) && strcmp(settings, RF_UPLINK_DEFAULT) != 0)
        return;
    if (failure || !rf_net_has_address(network, NULL)) {
        rf_profile_problem(check->profile, check->fatal, UPLINK,
                           "the node would be unreachable: %s; set the provider's `address`, `gateway` and `dns` here "
                           "or in ip=, and check the cable and the VLAN",
                           failure ? failure : "no NIC has an address");
        return;
    }
    if (route)
        check_choice(check, route);
    else if (!rf_net_default_route(network, NULL, RF_IPV6))
        rf_profile_problem(
            check->profile, check->warnings, UPLINK,
            "there is no default route, so only the local network reaches the node; set `address` and `gateway`");
    else if (check->profile->guests_count)
        rf_profile_problem(check->profile, check->warnings, UPLINK,
                           "the uplink has no IPv4 default route, so the guests cannot reach the internet");
    if (!check->uplink->dns.count && !json_array_size(json_object_get(network, "dns")))
        rf_profile_problem(check->profile, check->warnings, UPLINK,
                           "no DNS server is known, so updates, NTP and ACME will fail; set `dns`");
}

/* `own`: looks at the node's own guest and VPN interfaces instead of all the others. */
static const char *overlap_in_addresses(const json_t *network, const char *subnet, bool own)
{
    size_t index = 0;
    for (const json_t *entry; (entry = rf_net_next_address(network, NULL, &index));) {
        const char *interface = rf_json_string(entry, "interface"), *address = rf_json_string(entry, "address");
        const bool is_own = strcmp(interface, RF_NETWORK_BRIDGE) == 0 || strcmp(interface, RF_VPN_INTERFACE) == 0;
        if (is_own == own && rf_ip_overlap(subnet, address))
            return address;
    }
    return NULL;
}

static const char *overlap_in_machine(const json_t *network, const char *subnet)
{
    const char *found = overlap_in_addresses(network, subnet, false);
    const char *gateway = rf_json_string(rf_net_default_route(network, NULL, RF_IPV4), "gateway");
    const json_t *dns = json_object_get(network, "dns");
    for (size_t i = 0; !found && i < json_array_size(dns); i++)
        if (rf_ip_overlap(subnet, json_string_value(json_array_get(dns, i))))
            found = json_string_value(json_array_get(dns, i));
    return !found && rf_ip_overlap(subnet, gateway) ? gateway : found;
}

static void check_subnet(const struct check *check, const char *key, const char *subnet, bool used)
{
    const json_t *network = check->machine->network;
    const char *asked = rf_uplink_overlap(check->uplink, subnet), *present = overlap_in_machine(network, subnet);
    const bool is_new = !present || !overlap_in_addresses(network, subnet, true);
    rf_problems *list = check->stage == RF_PREFLIGHT_NEW_PROFILE && is_new ? check->errors : check->fatal;
    if (used && (asked || present))
        rf_profile_problem(check->profile, list, key,
                           "%s overlaps the provider's network (%s), which can make the node unreachable; choose "
                           "another private subnet",
                           subnet, asked ? asked : present);
}

static void check_sites(const struct check *check)
{
    for (size_t i = 0; i < check->profile->access.vpn.peers_count; i++) {
        const struct rf_texts *networks = &check->profile->access.vpn.peers[i].networks;
        for (size_t j = 0; j < networks->count; j++) {
            rf_autofree char *key = rf_format("access.vpn.peers[%zu].networks[%zu]", i, j);
            check_subnet(check, key, networks->items[j], true);
        }
    }
}

/* The profile does not know an address that comes by DHCP or from the boot arguments. The guests' own are on lo. */
static void check_public_address(const struct check *check, size_t index, enum rf_family family)
{
    const json_t *network = check->machine->network;
    const char *address = rf_public_address(check->profile, &check->profile->guests[index], family);
    rf_autofree char *key = rf_format("guests[%zu].public.address%s", index, family == RF_IPV6 ? "6" : "");
    bool taken = rf_ip_equal(address, rf_json_string(rf_net_default_route(network, NULL, family), "gateway"));
    size_t at = 0;
    for (const json_t *entry; (entry = rf_net_next_address(network, NULL, &at));)
        taken |= !rf_json_is(entry, "interface", "lo") && rf_ip_equal(address, rf_json_string(entry, "address"));
    if (taken)
        rf_profile_problem(check->profile, check->errors, key,
                           "%s is the node's own address or its gateway, and the node would become unreachable; remove "
                           "this key to forward the node's ports",
                           address);
}

static void check_links(const struct check *check)
{
    const json_t *network = check->machine->network;
    const char *gateway = rf_json_string(rf_net_default_route(network, NULL, RF_IPV4), "gateway");
    rf_problems *list = check->stage == RF_PREFLIGHT_NEW_PROFILE ? check->errors : check->fatal;
    for (size_t i = 0; i < check->profile->network.links_count; i++) {
        const struct rf_storage_link *link = &check->profile->network.links[i];
        rf_autofree char *key = rf_format("network.links[%zu].address", i);
        rf_autofree char *mac = rf_format("network.links[%zu].mac", i);
        if (check->machine->environment != RF_ENV_NODE && check->machine->nics_count)
            check_mac(check, mac, link->mac);
        if (!check->uplink->gateway && rf_ip_overlap(link->address, gateway))
            rf_profile_problem(check->profile, list, key,
                               "its network contains the node's gateway %s; choose another network", gateway);
    }
}

static void check_kvm(const struct check *check)
{
    const rf_machine *machine = check->machine;
    if (!machine->kvm && !check->profile->requires.kvm)
        rf_profile_problem(check->profile, check->warnings, "requires.kvm",
                           "KVM is not available, so guests will be emulated and very slow: %s",
                           machine->kvm_reason ? machine->kvm_reason : "enable hardware or nested virtualization");
}

void rf_preflight(const rf_profile *profile, const rf_machine *machine, enum rf_preflight_stage stage,
                  rf_problems *errors, rf_problems *warnings)
{
    const struct check check = {profile,
                                &profile->network.uplink,
                                machine,
                                stage,
                                errors,
                                warnings,
                                stage == RF_PREFLIGHT_INSTALL ? errors : warnings};
    check_subnet(&check, "network.guests.subnet", profile->network.guests.subnet, profile->guests_count);
    check_subnet(&check, "access.vpn.subnet", profile->access.vpn.subnet, profile->access.vpn.peers_count);
    check_sites(&check);
    check_links(&check);
    for (size_t i = 0; i < profile->guests_count; i++) {
        check_public_address(&check, i, RF_IPV4);
        check_public_address(&check, i, RF_IPV6);
    }
    if (machine->environment == RF_ENV_NODE) /* step `uplink` and `status` cover the rest */
        return;
    if (check_nics(&check) && is_managed(machine))
        check_connection(&check);
    check_kvm(&check);
}
