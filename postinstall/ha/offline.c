/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/offline.h"

#include "base/core/memory.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/volume.h"
#include "postinstall/libvirt/replicated.h"

static int require_current(const struct rf_replica *replica, rf_error **err)
{
    const struct rf_drbd_state state = rf_drbd_replica_state(replica);
    if (rf_drbd_primary(&state) && !rf_drbd_peer_primary(&state) && rf_same(state.disk, "UpToDate"))
        return 0;
    return rf_fail(err, RF_FAILED, "the replica of %s on this node is not primary and current; see 'richtfest status'",
                   replica->guest);
}

int rf_offline_applies(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autoha struct rf_ha ha = {guest->node, NULL, NULL};
    struct rf_replica replica;
    if (!rf_replica_in_use(guest->node->cluster, name, &replica) || rf_domain_process(name))
        return 0;
    if (rf_ha_find(&ha, name, &replica, err) < 0)
        return -1;
    if (!replica.stopped)
        return rf_fail(err, RF_FAILED, "%s is highly available and does not run here; back it up where it runs", name);
    if (!rf_same(replica.host, ha.cluster->self->id))
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, replica.host);
    if (replica.pool)
        return 0;
    return require_current(&replica, err) < 0 ? -1 : 1;
}

int rf_offline_begin(const struct rf_replica *replica, struct rf_offline *ret_offline, rf_error **err)
{
    *ret_offline = (struct rf_offline){*replica, rf_drbd_written(replica)};
    return rf_offline_check(ret_offline, err);
}

char *rf_offline_device(const struct rf_offline *offline, size_t index)
{
    rf_autofree char *name = rf_volume_name(offline->replica.volume, index);
    return rf_format(RF_VOLUME_LINKS "/%s.data", name);
}

/* DRBD counts a write only when it is complete. So the writers come first: one that has gone by then is counted. */
int rf_offline_check(const struct rf_offline *offline, rf_error **err)
{
    const char *name = offline->replica.guest;
    if (rf_domain_process(name))
        return rf_fail(err, RF_FAILED, "%s was started while its disks were being read", name);
    if (require_current(&offline->replica, err) < 0)
        return -1;
    if (rf_drbd_written(&offline->replica) != offline->written)
        return rf_fail(err, RF_FAILED, "the disks of %s changed while they were being read", name);
    return 0;
}
