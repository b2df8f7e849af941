/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/follow.h"

#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/move.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/pooled.h"
#include "postinstall/ha/problems.h"
#include "postinstall/ha/stack.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/network/front.h"

/* Pacemaker starts the front role only after it has stopped it on, or fenced, the former leader. */
static int follow_front(struct rf_ha *ha, rf_error **err)
{
    if (!rf_cluster_setting(ha->cluster, "ha") || !rf_front_active("") || ha->cluster->leader == ha->cluster->self)
        return 0;
    return rf_cluster_lead(ha->cluster, ha->env->runner, err) < 0 ? -1 : rf_ha_reload(ha, err);
}

/* A definition left behind would be out of date when the guest returns. */
static int forget(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_same(replica->host, ha->cluster->self->id) || replica->moving)
        return 0;
    if (rf_ha_lock("domain", replica->guest, &lock, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica->minor);
    if (rf_drbd_primary(&state) || rf_domain_process(replica->guest))
        return 0;
    return rf_definition_forget(ha->model->libvirt, replica->guest, err);
}

static int adopt(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    const char *self = ha->cluster->self->id;
    rf_autolock struct rf_lock lock = {0};
    if (rf_ha_lock("domain", replica->guest, &lock, err) < 0 ||
        rf_agent_define(ha->model->libvirt, replica, self, err) < 0)
        return -1;
    if (rf_same(replica->host, self) && !replica->moving)
        return rf_definition_save(ha->model->libvirt, "", replica->guest, err);
    rf_lock_release(&lock);
    json_t *change = json_pack("{s:s,s:n}", "node", self, "move");
    if (!rf_same(replica->host, self) && !replica->stopped)
        json_object_set_new(change, "ha",
                            json_pack("{s:o}", "failover", rf_ha_failover_record(replica, self, time(NULL))));
    return rf_ha_update_guest(ha->cluster, ha->env->runner, replica, change, true, err);
}

/* virsh, Cockpit or a rollback has started a guest that was shut down. Pacemaker must know, or could not stop it. */
static int follow_start(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                        rf_error **err)
{
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica->volume), *node = rf_pacemaker_location(pacemaker, id);
    if (!replica->shut_down || node || !rf_same(replica->host, ha->cluster->self->id) ||
        rf_agent_held(replica->guest) || !rf_domain_process(replica->guest))
        return 0;
    return rf_ha_update_guest(ha->cluster, ha->env->runner, replica, json_pack("{s:{s:n}}", "ha", "shut_down"), true,
                              err);
}

/* The other node has failed during a move, or the move was abandoned. Half a migrated guest cannot run. */
static int end_move(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(ha->model->libvirt, replica->guest, &status, err) < 0 ||
        (status.active && !status.running && rf_domain_kill(ha->model->libvirt, replica->guest, err) < 0))
        return -1;
    return rf_ha_move_end(ha->cluster, ha->env->runner, replica->guest, ha->cluster->self->id, err);
}

static int follow_guest(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                        rf_error **err)
{
    const char *self = ha->cluster->self->id, *peer = rf_replica_peer(replica, self);
    if (replica->pool) {
        const int here = rf_pooled_follow(ha, pacemaker, replica, err);
        return here <= 0 ? here : follow_start(ha, pacemaker, replica, err) < 0 ? -1 : adopt(ha, replica, err);
    }
    if (!peer || replica->state == RF_REPLICA_ENABLING)
        return 0;
    const bool alone = rf_pacemaker_down(pacemaker, peer);
    if (!rf_pacemaker_quorate(pacemaker) || (replica->moving && !alone))
        return forget(ha, replica, err);
    if (rf_pacemaker_moving(pacemaker, replica->volume) && (alone || rf_same(replica->host, self)) &&
        end_move(ha, replica, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica->minor);
    if (!rf_drbd_primary(&state) || rf_drbd_peer_primary(&state))
        return forget(ha, replica, err);
    return follow_start(ha, pacemaker, replica, err) < 0 ? -1 : adopt(ha, replica, err);
}

/* The bundle is read after Pacemaker's state: a move is recorded in the former before it shows in the latter. */
int rf_ha_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autoha struct rf_ha ha = {model, env, NULL};
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    rf_autolock struct rf_lock lock = {0};
    struct rf_replica replica;
    if (rf_ha_lock("node", "follow", &lock, err) < 0)
        return -1;
    if (rf_stack_started())
        rf_pacemaker_read(env->runner, &pacemaker, NULL);
    if (rf_ha_reload(&ha, err) < 0)
        return -1;
    int result = rf_pacemaker_quorate(&pacemaker) ? follow_front(&ha, err) : 0;
    for (size_t cursor = 0; rf_replica_next(ha.cluster, &cursor, &replica);)
        if (follow_guest(&ha, &pacemaker, &replica, result < 0 ? NULL : err) < 0)
            result = -1;
    if (result < 0 || !rf_pacemaker_quorate(&pacemaker))
        return result;
    return rf_cluster_share(ha.cluster, env->runner, err);
}

int rf_ha_publish(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    if (!rf_guest_outlives_node(model->cluster, name))
        return 0;
    if (rf_definition_save(model->libvirt, model->root, name, err) < 0)
        return -1;
    return rf_cluster_share(model->cluster, runner, err);
}

void rf_ha_share_state(const rf_node_model *model, const char *name)
{
    if (!rf_guest_outlives_node(model->cluster, name))
        return;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_definition_save(model->libvirt, model->root, name, NULL); /* the record may name a new snapshot */
    rf_cluster_share(model->cluster, runner, NULL);
}

/* A host without `ha` is not fenced when it is cut off, and a failover would then start half-changed disks. */
int rf_ha_announce(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_cluster_entry(model->cluster, name).pool)
        return rf_ha_publish(model, runner, name, err);
    rf_ha_share_state(model, name);
    return 0;
}
