/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/peer.h"

#include "postinstall/model/bridges.h"

int rf_ha_require_peer(const rf_cluster *cluster, const struct rf_node_guest *guest, const char *node, rf_error **err)
{
    const char *feature = rf_guest_disk_count(guest) > 1 ? "data disks"
                          : guest->recipe->tpm           ? "TPM"
                          : guest->asked->bridge         ? "bridge"
                                                         : NULL;
    if (feature && !rf_cluster_member_supports(cluster, node, RF_CLUSTER_LEVEL_1))
        return rf_fail(err, RF_FAILED, "%s runs a release that cannot take over the %s of %s; upgrade that node", node,
                       feature, guest->asked->name);
    return rf_cluster_require_bridge(cluster, guest->asked, node, err);
}

const char *rf_ha_fitting_peer(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker,
                               const struct rf_node_guest *guest, const char *preferred)
{
    if (rf_ha_require_peer(cluster, guest, preferred, NULL) == 0)
        return preferred;
    for (const struct rf_cluster_member *member = cluster->members; member < cluster->members + cluster->members_count;
         member++)
        if (member != cluster->self && rf_pacemaker_online(pacemaker, member->id) &&
            rf_ha_require_peer(cluster, guest, member->id, NULL) == 0)
            return member->id;
    return preferred;
}
