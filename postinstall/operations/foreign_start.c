/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/foreign_start.h"

#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/replica.h"
#include "postinstall/move/job.h"
#include "postinstall/sharing/owner.h"

#include <string.h>

/* The source's libvirt starts the QEMU that receives the guest. */
static bool arrives_live(const rf_node_model *model, const char *name)
{
    const json_t *intent = rf_cluster_entry(model->cluster, name).move;
    const char *target = rf_json_string(intent, "to");
    struct rf_move move = {0};
    return target && strcmp(target, model->cluster->self->id) == 0 && rf_move_identify(&move, intent, NULL) == 0 &&
           move.ops->live;
}

int rf_foreign_start_check(const rf_node_model *model, const char *name, rf_error **err)
{
    if (arrives_live(model, name))
        return 0;
    if (rf_placement_refuse(model, name, RF_PLACEMENT_UNSURE | RF_PLACEMENT(RF_GUEST_LOST), err) < 0)
        return -1;
    struct rf_replica replica;
    if (rf_replica_find(model->cluster, name, &replica) && replica.state == RF_REPLICA_DISABLING)
        return rf_fail(err, RF_FAILED, "the disks of %s are being copied back to files; run 'richtfest apply --node'",
                       name);
    rf_autoobstacle struct rf_obstacle obstacle = rf_claim_obstacle(model, name, RF_OP_START);
    if (obstacle.reason)
        return rf_fail(err, RF_FAILED, "%s", obstacle.reason);
    if (rf_owner_check(name, err) < 0 || rf_disk_deletion_refuse(model, name, err) < 0)
        return -1;
    rf_disk_replacement_detect(model, name, true);
    return 0;
}
