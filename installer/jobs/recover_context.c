/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/recover_context.h"

#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/run/node_lock.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"

#include <unistd.h>

enum { HELD_SECONDS = 120 };

int rf_recovery_reopen(struct rf_recovery *recovery, rf_error **err)
{
    rf_on_node_close(&recovery->node);
    recovery->guest = NULL;
    if (rf_on_node_open_partly(&recovery->node, err) < 0)
        return -1;
    recovery->guest = rf_node_guest_named(recovery->node.model, recovery->name);
    if (!recovery->guest && rf_cluster_member(recovery->node.model->cluster, recovery->name))
        return rf_fail(err, RF_BAD_MACHINE, "%s is a node; 'richtfest guest recover --from %s' recovers its guests",
                       recovery->name, recovery->name);
    if (recovery->guest)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "the profile has no guest '%s'; 'richtfest guest list' lists the guests; if it was removed or "
                   "deleted, add it again first, see " RF_DOCS "/how-to/restore.md#a-guest-was-deleted",
                   recovery->name);
}

int rf_recovery_lock(struct rf_lock *ret_lock, rf_error **err)
{
    return rf_node_lock(RF_RUN_DIR, "richtfest guest recover", ret_lock, NULL, err);
}

int rf_recovery_sync(rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open_partly(&node, err) < 0)
        return -1;
    const rf_cluster *cluster = node.model->cluster;
    if (!cluster)
        return 0;
    if (cluster->state != RF_CLUSTER_MEMBER)
        return rf_fail(err, RF_BAD_MACHINE, "this node is not a member of cluster %s", cluster->id);
    if (rf_cluster_sync(cluster, runner, ret_answers, err) < 0)
        return -1;
    const bool majority = rf_cluster_majority(cluster, *ret_answers, NULL, NULL) == 0;
    return majority && !rf_cluster_confirmed(cluster) ? rf_cluster_confirm(cluster->root, err) : 0;
}

int rf_recovery_lead(rf_runner *runner, const json_t *answers, const char *off, bool check, rf_error **err)
{
    rf_autolock struct rf_lock alone = {0};
    rf_autocluster rf_cluster *cluster = !check && rf_recovery_lock(&alone, err) < 0 ? NULL : rf_cluster_load("", err);
    if (!cluster || !rf_same(cluster->leader->id, off))
        return cluster ? 0 : -1;
    if (rf_rpc_require_accepted(answers, err) < 0)
        return -1;
    if (rf_cluster_majority(cluster, answers, off, err) < 0)
        return rf_wrap(err, "cannot take the leadership over");
    return check ? 0 : rf_cluster_lead_after(cluster, runner, answers, err);
}

/* On a rebuilt node, each run takes the claim of a guest that it holds back, only to find the same reason again. */
static void await_held_restore(const rf_node_model *model, const char *name)
{
    for (const double deadline = rf_now() + HELD_SECONDS; rf_now() < deadline; sleep(1)) {
        rf_autojson json_t *record = rf_operation_load(model->root, name);
        rf_autofree char *holder = rf_claim_holder(model, name, RF_OP_RESTORE);
        if (!holder || !rf_operation_scheduled(record) || json_object_get(record, "epoch"))
            return;
    }
}

int rf_recovery_open(struct rf_recovery *recovery, const char *name, bool claim, rf_error **err)
{
    recovery->name = rf_strdup(name);
    if (rf_recovery_reopen(recovery, err) < 0)
        return -1;
    if (rf_location_require("", name, err) < 0)
        return rf_wrap(err, "start the pool, or if it is lost for good, run 'richtfest pool forget'");
    if (claim)
        await_held_restore(recovery->node.model, name);
    if (claim && rf_guest_claim(recovery->node.model, name, RF_OP_RECOVER, &recovery->claim, err) < 0)
        return -1;
    return rf_recovery_reopen(recovery, err);
}

void rf_recovery_close(struct rf_recovery *recovery)
{
    rf_lock_release(&recovery->claim);
    rf_on_node_close(&recovery->node);
    free(RF_STEAL(recovery->name));
}
