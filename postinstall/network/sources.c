/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/sources.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/model/node.h"

/* One rule each, because nft refuses a set with overlapping networks. */
void rf_sources_rules(char **text, const struct rf_sources *sources, const char *action)
{
    if (rf_sources_have(sources, RF_SOURCE_VPN))
        rf_append(text, "        iifname \"" RF_VPN_INTERFACE "\" %s\n", action);
    for (size_t i = 0; i < sources->count; i++) {
        const unsigned family = rf_ip_family(sources->items[i]);
        if (family)
            rf_append(text, "        %s saddr %s %s\n", family == RF_IPV6 ? "ip6" : "ip", sources->items[i], action);
    }
}
