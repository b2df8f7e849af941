/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/role.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/schema/patterns_cluster.h"

#include <string.h>

enum { GRACE_SECONDS = 15 * 60 }; /* for the transfer itself, or a reboot of either node */

const char *rf_copy_standby(const struct rf_node_guest *guest)
{
    const rf_profile *profile = guest->node->profile;
    if (!guest->node->cluster || !guest->asked->replicate.to)
        return NULL;
    const char *const preferred[] = {guest->asked->replicate.to,
                                     rf_cluster_entry(guest->node->cluster, guest->asked->name).standby,
                                     rf_profile_home(profile, guest->asked)};
    for (size_t i = 0; i < RF_COUNT(preferred) + profile->cluster.nodes_count; i++) {
        const char *id = i < RF_COUNT(preferred) ? preferred[i] : profile->cluster.nodes[i - RF_COUNT(preferred)].id;
        if (id && rf_profile_cluster_node(profile, id) && !rf_same(id, guest->host))
            return id;
    }
    return NULL;
}

enum rf_copy_role rf_copy_role(const struct rf_node_guest *guest)
{
    const char *standby = rf_copy_standby(guest), *self = guest->node->profile->node.id;
    if (standby && rf_same(guest->host, self))
        return RF_COPY_SOURCE;
    return rf_same(standby, self) ? RF_COPY_STANDBY : RF_COPY_NONE;
}

const char *rf_copy_peer(const struct rf_node_guest *guest)
{
    const enum rf_copy_role role = rf_copy_role(guest);
    return role == RF_COPY_SOURCE ? rf_copy_standby(guest) : role == RF_COPY_STANDBY ? guest->host : NULL;
}

unsigned rf_copy_interval(const struct rf_node_guest *guest)
{
    return rf_interval_seconds(guest->asked->replicate.every);
}

unsigned rf_copy_max_age(const struct rf_node_guest *guest)
{
    return 2 * rf_copy_interval(guest) + GRACE_SECONDS;
}
