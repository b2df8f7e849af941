/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/power.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/ports.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/restored.h"

enum { START_SECONDS = 300 };

static int find_hosted(struct rf_ha *ha, const char *name, struct rf_replica *ret_replica, rf_error **err)
{
    if (rf_ha_find(ha, name, ret_replica, err) < 0)
        return -1;
    if (!rf_same(ret_replica->host, ha->cluster->self->id))
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, ret_replica->host);
    return 0;
}

/* Pacemaker's own stop would cut the power after two minutes. The hold keeps it from restarting the guest meanwhile. */
int rf_ha_stop(struct rf_ha *ha, const char *name, json_t *change, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:o}", "ha", change);
    rf_autolock struct rf_lock hold = {0};
    struct rf_replica replica;
    if (rf_agent_hold(name, &hold, err) < 0 || rf_off_shut_down(ha->model, name, seconds, err) < 0 ||
        rf_ha_find(ha, name, &replica, err) < 0)
        return -1;
    if (rf_ha_update_guest(ha->cluster, ha->env->runner, &replica, json_incref(patch), true, err) < 0)
        return rf_wrap(err, "cannot record the shutdown of %s, so Pacemaker starts it again", name);
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica.volume);
    rf_ha_converge(ha->model, ha->env, NULL); /* outlasts a run with the earlier bundle, which would undo the stop */
    return rf_pacemaker_stop(ha->env->runner, id, err);
}

/* An older release would start the guest again after a failover. */
int rf_ha_shut_down(const rf_node_model *model, rf_runner *runner, const char *name, unsigned seconds, rf_error **err)
{
    struct rf_step_env env = {.runner = runner};
    rf_autoha struct rf_ha ha = {model, &env, NULL};
    struct rf_replica replica;
    if (find_hosted(&ha, name, &replica, err) < 0)
        return -1;
    const char *peer = rf_replica_peer(&replica, replica.host);
    if (!rf_cluster_member_supports(ha.cluster, peer, RF_CLUSTER_LEVEL_1) && rf_cluster_member(ha.cluster, peer))
        return rf_fail(err, RF_FAILED, "%s runs a release that cannot keep %s off; upgrade that node first", peer,
                       name);
    return rf_ha_stop(&ha, name, json_pack("{s:b}", "shut_down", true), seconds, err);
}

int rf_ha_activate(struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    if (rf_agent_define(libvirt, replica, ha->cluster->self->id, err) < 0 ||
        rf_definition_save(libvirt, "", replica->guest, err) < 0 ||
        rf_cluster_share(ha->cluster, ha->env->runner, err) < 0)
        return -1;
    json_t *change = json_pack("{s:{s:s,s:n,s:n,s:n}}", "ha", "state", rf_replica_state_name(RF_REPLICA_ACTIVE),
                               "stopped", "shut_down", "adding");
    const bool only_start = replica->state == RF_REPLICA_ACTIVE; /* must work while the other node is down */
    if (rf_ha_update_guest(ha->cluster, ha->env->runner, replica, change, only_start, err) < 0)
        return -1;
    return rf_ha_converge(ha->model, ha->env, err);
}

/* QEMU exists well before libvirt lets the guest run, and a health check would take it for paused. */
int rf_ha_wait_started(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    const double deadline = rf_now() + START_SECONDS;
    struct rf_domain_status status;
    while (!rf_domain_process(name) || rf_domain_status(libvirt, name, &status, NULL) < 0 || !status.running)
        if (!rf_ha_pause(deadline))
            return rf_fail(err, RF_FAILED, "Pacemaker has not started %s; see `crm_mon -1`", name);
    return 0;
}

/* The resource agent knows nothing of recipes, so a guest that awaits its hook is disconnected here, while it boots. */
static int await_boot(const struct rf_node_guest *guest, rf_error **err)
{
    if (rf_ha_wait_started(guest->node->libvirt, guest->asked->name, err) < 0)
        return -1;
    return rf_restored_pending(guest) ? rf_ports_connect(guest, false, err) : 0;
}

int rf_ha_switch_on(struct rf_ha *ha, const struct rf_node_guest *guest, const struct rf_replica *replica,
                    rf_error **err)
{
    if ((!rf_domain_process(replica->guest) && rf_domain_require_memory(guest, err) < 0) ||
        rf_ha_activate(ha, replica, err) < 0)
        return -1;
    rf_retire_forget(guest);
    return await_boot(guest, err);
}

static int find_ready(struct rf_ha *ha, const char *name, struct rf_replica *ret_replica, rf_error **err)
{
    if (find_hosted(ha, name, ret_replica, err) < 0)
        return -1;
    if (ret_replica->state != RF_REPLICA_ACTIVE || ret_replica->adding || ret_replica->left)
        return rf_fail(err, RF_FAILED, "a change to the replicas of %s is unfinished; run 'richtfest apply --node'",
                       name);
    return 0;
}

int rf_ha_start(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_libvirt *libvirt = guest->node->libvirt;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    struct rf_replica replica;
    if (find_ready(&ha, name, &replica, err) < 0)
        return -1;
    if (replica.shut_down)
        return rf_ha_switch_on(&ha, guest, &replica, err);
    return rf_domain_process(name) ? rf_domain_resume(libvirt, name, err) : await_boot(guest, err);
}

/* Nothing is recorded, so the guest still fails over if this node is lost meanwhile. */
int rf_ha_reboot(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autoha struct rf_ha ha = {guest->node, env, NULL};
    rf_autolock struct rf_lock hold = {0};
    struct rf_replica replica;
    if (find_ready(&ha, name, &replica, err) < 0 || rf_agent_hold(name, &hold, err) < 0 ||
        rf_off_shut_down(guest->node, name, seconds, err) < 0 ||
        rf_agent_start(env->runner, name, replica.minor, err) < 0)
        return -1;
    return await_boot(guest, err);
}
