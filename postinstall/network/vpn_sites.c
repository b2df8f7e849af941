/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/vpn_sites.h"

#include "base/core/memory.h"

char *rf_vpn_sites(const rf_profile *profile)
{
    char *list = NULL;
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        for (size_t j = 0; j < profile->access.vpn.peers[i].networks.count; j++)
            rf_append(&list, "%s%s", list ? ", " : "", profile->access.vpn.peers[i].networks.items[j]);
    return list;
}

char *rf_vpn_clients(const rf_profile *profile)
{
    rf_autofree char *sites = rf_vpn_sites(profile);
    return sites ? rf_format("{ %s, %s }", profile->access.vpn.subnet, sites) : rf_strdup(profile->access.vpn.subnet);
}
