/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/ipv6_rules.h"

#include "base/core/memory.h"
#include "postinstall/model/ipv6.h"
#include "profiles/schema/public.h"

#define BRIDGE "\"" RF_NETWORK_BRIDGE "\""

void rf_ipv6_rules_input(char **text, const rf_node_model *model)
{
    if (model && rf_profile_has_ipv6_guests(model->profile))
        rf_append(text, "        icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, echo-request } accept\n");
}

/* VMs that were made by hand share the bridge, and their ports are not filtered. */
void rf_ipv6_rules_forward(char **text, const rf_node_model *model)
{
    rf_autofree char *owners = NULL;
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_autofree char *address = rf_guest_address6(&model->guests[i]);
        if (address)
            rf_append(&owners, "%s%s . %s", owners ? ", " : "", address, model->guests[i].mac);
    }
    if (owners)
        rf_append(text, "        iifname " BRIDGE " ip6 saddr . ether saddr != { %s } drop\n", owners);
}

void rf_ipv6_rules_nat(char **text, const rf_node_model *model)
{
    rf_autofree char *network = rf_guest_network6(model);
    if (rf_profile_has_ipv6_guests(model->profile))
        rf_append(text, "        ip6 saddr %s oifname != " BRIDGE " masquerade\n", network);
}

static char *as_number(const char *address)
{
    struct rf_ip ip = {0};
    char *text = rf_strdup("0x");
    rf_ip_parse(address, &ip);
    for (size_t i = 0; i < sizeof(ip.bytes); i++)
        rf_append(&text, "%02x", ip.bytes[i]);
    return text;
}

/* Bits 64 to 191 of a neighbour advertisement are its target (RFC 4861, 4.4); `icmpv6 taddr` needs nft 1.0.9. */
void rf_ipv6_rules_port(char **text, const rf_node_model *model)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autofree char *address = rf_guest_address6(guest), *target = as_number(address);
        if (address)
            rf_append(text,
                      "        iifname \"%s\" icmpv6 type nd-neighbor-advert @th,64,128 != %s drop\n"
                      "        iifname \"%s\" ip6 saddr %s accept\n"
                      "        iifname \"%s\" ip6 saddr fe80::/10 icmpv6 type nd-neighbor-solicit accept\n",
                      guest->port, target, guest->port, address, guest->port);
    }
}
