/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/release.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/enable.h"
#include "postinstall/ha/extend.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/sharing/owner.h"

struct situation {
    struct rf_replica replica;
    struct rf_drbd_state state;
    const char *self, *peer;
    bool usable;    /* this node's replica is primary */
    bool peer_down; /* fenced, or shut down cleanly */
};

static int check_usable(const struct situation *now, rf_error **err)
{
    const char *name = now->replica.guest;
    if (!now->replica.stopped && now->replica.state == RF_REPLICA_ACTIVE)
        return rf_fail(err, RF_FAILED,
                       "%s is running or starting; shut it down first ('sudo richtfest guest shutdown %s')", name,
                       name);
    if (rf_domain_process(name))
        return rf_fail(err, RF_FAILED, "%s is still shutting down; try again when it is off", name);
    return 0;
}

/* Only Pacemaker can tell that the guest does not run on the other node. */
static int check_unusable(rf_runner *runner, struct situation *now, rf_error **err)
{
    const char *name = now->replica.guest, *volume = now->replica.volume;
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    rf_pacemaker_read(runner, &pacemaker, NULL);
    now->peer_down = rf_pacemaker_down(&pacemaker, now->peer);
    if (!rf_pacemaker_quorate(&pacemaker) || (!now->peer_down && !rf_pacemaker_online(&pacemaker, now->peer)))
        return rf_fail(err, RF_FAILED,
                       "%s may still be running on %s: this node needs quorum, and that one must be online or fenced",
                       name, now->peer);
    rf_autofree char *owner = rf_pacemaker_fence_owner(&pacemaker, volume);
    if (rf_pacemaker_promoted(&pacemaker, volume, now->peer) || rf_same(now->state.peer_disk, "UpToDate"))
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, now->peer);
    if (rf_same(now->state.disk, "UpToDate") && !rf_same(owner, now->peer))
        return rf_fail(err, RF_FAILED, "Pacemaker is about to promote the replica of %s on this node; try again", name);
    return 0;
}

/* If its node is down and no other could start it, any member may give it new disks. */
static int check_pooled(rf_runner *runner, struct situation *now, rf_error **err)
{
    const struct rf_replica *replica = &now->replica;
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica->volume);
    if (rf_same(replica->host, now->self))
        return check_usable(now, err);
    rf_autojson json_t *record = rf_owner_load(replica->pool, replica->guest, NULL);
    rf_pacemaker_read(runner, &pacemaker, NULL);
    now->peer = replica->host;
    now->peer_down = rf_pacemaker_quorate(&pacemaker) && rf_pacemaker_down(&pacemaker, now->peer);
    if (!now->peer_down || rf_pacemaker_active(&pacemaker, id) || json_object_get(record, "images"))
        return rf_fail(err, RF_FAILED, "%s is on node %s, or is failing over; run the command on its node",
                       replica->guest, replica->host);
    return 0;
}

/* 1 if the guest has replicas that can be released, 0 if it has none. */
static int examine(struct rf_ha *ha, const char *name, struct situation *ret_now, rf_error **err)
{
    struct rf_replica *replica = &ret_now->replica;
    if (!rf_replica_find(ha->model->cluster, name, replica))
        return 0;
    if (rf_ha_find(ha, name, replica, err) < 0)
        return -1;
    ret_now->self = ha->cluster->self->id;
    ret_now->peer = rf_replica_peer(replica, ret_now->self);
    if (replica->moving)
        return rf_fail(err, RF_FAILED, "%s is being moved; see `richtfest status --cluster`", name);
    if (replica->state == RF_REPLICA_ENABLING && rf_ha_copied(ha->model->root, replica))
        return rf_fail(err, RF_FAILED, "%s is being made highly available; run 'richtfest apply --node' first", name);
    if (replica->state == RF_REPLICA_ENABLING) /* its image files are still its disks */
        return rf_same(replica->host, ret_now->self);
    if (replica->pool)
        return check_pooled(ha->env->runner, ret_now, err) < 0 ? -1 : 1;
    if (!ret_now->peer)
        return rf_fail(err, RF_FAILED, "%s has its replicas on %s and %s; run the command there", name,
                       replica->nodes[0], replica->nodes[1]);
    ret_now->state = rf_drbd_state(replica->minor);
    ret_now->usable = rf_drbd_primary(&ret_now->state);
    return (ret_now->usable ? check_usable(ret_now, err) : check_unusable(ha->env->runner, ret_now, err)) < 0 ? -1 : 1;
}

int rf_ha_may_release(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    rf_autoha struct rf_ha ha = {model, &env, NULL};
    struct situation now = {0};
    return examine(&ha, name, &now, err) < 0 ? -1 : 0;
}

/* A node that is merely off may have the only copy of the latest writes. */
static json_t *keepers(const struct situation *now, char **ret_kept)
{
    const char *const nodes[] = {now->self, now->peer}, *const disks[] = {now->state.disk, now->state.peer_disk};
    json_t *keep = json_object();
    for (size_t i = 0; i < RF_COUNT(nodes); i++) {
        if (rf_same(disks[i], "Inconsistent") && !now->replica.adding)
            continue;
        json_object_set_new(keep, nodes[i], json_true());
        rf_append(ret_kept, "%sreplica %s on %s", *ret_kept ? ", " : "", now->replica.volume, nodes[i]);
    }
    return keep;
}

/* The guest's next definition is made for image files, and deleting it must not take the devices for its disks. */
static int retire(struct rf_ha *ha, const struct situation *now, json_t *keep, rf_error **err)
{
    const struct rf_retirement how = {.keep = keep, .without = now->peer_down ? now->peer : NULL};
    struct rf_domain_status status;
    if (rf_domain_status(ha->model->libvirt, now->replica.guest, &status, err) < 0 ||
        (status.defined && !now->replica.pool &&
         rf_domain_set_disks(ha->model->libvirt, &now->replica, false, err) < 0))
        return -1;
    return rf_ha_retire(ha, &now->replica, &how, err);
}

/* This can take hours, so it shows its progress. */
static int copy_back(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autofree char *id = rf_format("ha/%s", replica->guest);
    rf_autofree char *title = rf_format("Copy the replicated disks of %s to files, to keep them", replica->guest);
    rf_autoevents rf_events *events = rf_events_new(NULL);
    const struct rf_step step = {.id = id, .title = title};
    struct rf_step_env env = {.runner = ha->env->runner, .events = events, .step = &step, .started = rf_now()};
    struct rf_ha shown = {ha->model, &env, ha->cluster};
    rf_events_add(events, rf_sink_console(STDERR_FILENO));
    return rf_ha_copy_back(&shown, replica, err);
}

int rf_ha_release(const rf_node_model *model, const char *name, char **ret_kept, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    rf_autoha struct rf_ha ha = {model, &env, NULL};
    struct situation now = {0};
    const int found = examine(&ha, name, &now, err);
    if (found <= 0)
        return found;
    if (now.replica.pool)
        return retire(&ha, &now, NULL, err) < 0 ? -1 : rf_ha_converge(model, &env, err);
    const bool preserve = ret_kept && now.replica.state != RF_REPLICA_ENABLING;
    uint64_t bytes;
    const bool copies = preserve && now.usable && rf_ha_image_bytes(runner, &now.replica, &bytes, NULL) == 0;
    rf_autojson json_t *keep = preserve && !copies ? keepers(&now, ret_kept) : NULL;
    if (rf_ha_extend_end(runner, &now.replica, err) < 0 ||
        (copies ? copy_back(&ha, &now.replica, err) : retire(&ha, &now, keep, err)) < 0)
        return -1;
    return rf_ha_converge(model, &env, err);
}
