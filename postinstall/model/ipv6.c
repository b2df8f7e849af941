/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/ipv6.h"

#include "base/core/memory.h"

#include <arpa/inet.h>

static char *address_at(const rf_node_model *model, unsigned host, const char *suffix)
{
    char uuid[RF_UUID_TEXT], text[INET6_ADDRSTRLEN];
    struct in6_addr address;
    rf_uuid(rf_profile_identity(model->profile), "network/guests6", uuid);
    rf_autofree char *full = rf_format("fd%.2s:%.4s:%.4s::%x", uuid, uuid + 2, uuid + 9, host);
    inet_pton(AF_INET6, full, &address);
    return rf_format("%s%s", inet_ntop(AF_INET6, &address, text, sizeof(text)), suffix);
}

char *rf_guest_network6(const rf_node_model *model)
{
    return address_at(model, 0, "/64");
}

char *rf_node_address6(const rf_node_model *model)
{
    return address_at(model, 1, "/64");
}

char *rf_guest_address6(const struct rf_node_guest *guest)
{
    struct rf_prefix own;
    if (!guest->asked->ipv6 || !rf_prefix_parse(guest->address, &own))
        return NULL;
    return address_at(guest->node, (own.address - guest->node->subnet.network) & 0xffff, "");
}
