/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/converge.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/fence.h"
#include "postinstall/ha/follow.h"
#include "postinstall/ha/front_home.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/pooled.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/ha/report.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/timing.h"
#include "postinstall/libvirt/replicated.h"

#include <sys/stat.h>
#include <time.h>

#define LEAVING RF_HA_RUN "/leaving"

enum { ELECTION_SECONDS = 45, LEAVE_SECONDS = 900 };

/* The other settings describe a CIB that is new, or about to be deleted. */
static int hand_over_front(const struct rf_ha *ha, bool to_pacemaker, rf_error **err)
{
    rf_autojson json_t *patch =
        json_pack("{s:{s:o,s:n,s:n}}", "settings", "ha", to_pacemaker ? json_true() : json_null(), RF_FRONT_HOME,
                  RF_TIMING_SHORT_WAIT);
    return rf_cluster_update(ha->cluster, ha->env->runner, &(struct rf_cluster_update){.patch = patch}, err);
}

/* The admin epoch makes this CIB win against the empty one of a node that has started alone. */
static int configure_base(const struct rf_ha *ha, struct rf_pacemaker *pacemaker, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    if (!rf_cluster_setting(ha->cluster, "ha") && hand_over_front(ha, true, err) < 0)
        return -1;
    rf_autoxml xmlDoc *base = rf_cib_base(ha->cluster, rf_timing_wait(ha, pacemaker));
    if (!rf_pacemaker_contains(pacemaker, base) &&
        (rf_run_argv(runner, RF_ARGV("cibadmin", "--modify", "--xml-text", "<cib admin_epoch=\"1\"/>"), err) < 0 ||
         rf_pacemaker_merge(runner, base, err) < 0 || rf_pacemaker_read(runner, pacemaker, err) < 0))
        return -1;
    return rf_timing_release(ha, err);
}

static int tend_hosted(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                       rf_error **err)
{
    if (replica->state == RF_REPLICA_ENABLING || !rf_pacemaker_fences(pacemaker) || (replica->pool && replica->moving))
        return 0;
    rf_autoxml xmlDoc *objects = replica->pool ? rf_cib_pooled_guest(ha->cluster, replica) : rf_cib_guest(replica);
    if (!rf_pacemaker_contains(pacemaker, objects))
        return rf_pacemaker_merge(ha->env->runner, objects, err);
    return !replica->pool && rf_domain_process(replica->guest) && !replica->moving ? rf_replicas_grow(ha, replica, err)
                                                                                   : 0;
}

static int tend(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                rf_error **err)
{
    const char *self = ha->cluster->self->id;
    const struct rf_fence fence = {replica->guest, replica->volume, replica->minor, self,
                                   rf_replica_peer(replica, self)};
    const struct rf_drbd_state state = rf_drbd_state(replica->minor);
    rf_autofree char *owner = rf_pacemaker_fence_owner(pacemaker, replica->volume);
    if (fence.peer && replica->state == RF_REPLICA_ACTIVE && rf_drbd_in_sync(&state) && owner &&
        rf_unfence_peer(ha->env->runner, &fence, err) < 0)
        return -1;
    return rf_same(replica->host, self) ? tend_hosted(ha, pacemaker, replica, err) : 0;
}

/* A cluster without quorum is no failure of this node; `status` reports it. */
static int configure(struct rf_ha *ha, double deadline, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    while (rf_pacemaker_read(runner, &pacemaker, NULL) < 0 || !rf_pacemaker_quorate(&pacemaker))
        if (sleep(1) || !rf_ha_pause(deadline))
            return 0;
    if (rf_pacemaker_fences(&pacemaker) && !rf_pacemaker_fencer_ready(runner)) /* Pacemaker starts it again */
        rf_run_argv(runner, RF_ARGV("pkill", "--exact", "pacemaker-fence"), NULL);
    if (ha->cluster->leader == ha->cluster->self && configure_base(ha, &pacemaker, err) < 0)
        return -1;
    int result = rf_front_home_follow(ha, &pacemaker, err);
    if (rf_pooled_purge(ha, &pacemaker, result < 0 ? NULL : err) < 0)
        result = -1;
    for (size_t cursor = 0; rf_replica_next(ha->cluster, &cursor, &replica);)
        if (tend(ha, &pacemaker, &replica, result < 0 ? NULL : err) < 0)
            result = -1;
    return result;
}

/* The leader takes the front role back first, so that it does not hop from node to node as they stop. */
static int dismantle(struct rf_ha *ha, rf_error **err)
{
    if (rf_cluster_setting(ha->cluster, "ha")) {
        if (ha->cluster->leader != ha->cluster->self)
            return 0;
        rf_pacemaker_stop(ha->env->runner, RF_CIB_FRONT, NULL);
        if (hand_over_front(ha, false, err) < 0)
            return -1;
    }
    return rf_stack_stop(ha->env->runner, true, err);
}

/* If the removal fails, the node rejoins after a while. */
static bool leaving(void)
{
    struct stat mark;
    return stat(LEAVING, &mark) == 0 && time(NULL) - mark.st_mtime < LEAVE_SECONDS;
}

/* A replica that cannot be prepared must not cost the cluster this node's vote. */
static int run(struct rf_ha *ha, rf_error **err)
{
    const bool wanted = rf_stack_wanted(ha->model->profile, ha->cluster), starting = !rf_stack_started();
    int result = rf_replicas_purge(ha, err);
    if (!wanted)
        return result < 0 ? -1 : dismantle(ha, err);
    if (rf_replicas_prepare(ha, result < 0 ? NULL : err) < 0)
        result = -1;
    if (rf_stack_start(ha, result < 0 ? NULL : err) < 0 ||
        configure(ha, rf_now() + (starting ? ELECTION_SECONDS : 0), result < 0 ? NULL : err) < 0)
        return -1;
    return result;
}

static bool involved(const struct rf_ha *ha)
{
    return rf_stack_wanted(ha->model->profile, ha->cluster) || rf_stack_started() || rf_exists(RF_COROSYNC_KEY) ||
           rf_cluster_setting(ha->cluster, "ha") || rf_cluster_setting(ha->cluster, RF_HA_RETIRED);
}

int rf_ha_converge(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autoha struct rf_ha ha = {model, env, NULL};
    rf_autolock struct rf_lock lock = {0};
    if (!model->cluster || model->cluster->state == RF_CLUSTER_JOINING)
        return 0;
    if (model->cluster->state == RF_CLUSTER_REMOVED)
        return rf_stack_stop(env->runner, false, err);
    if (rf_ha_reload(&ha, err) < 0)
        return -1;
    if (!involved(&ha))
        return 0;
    const int followed = rf_ha_follow(model, env, err);
    rf_error **next = followed < 0 ? NULL : err;
    if (rf_ha_lock("node", "converge", &lock, next) < 0 || rf_ha_reload(&ha, next) < 0 ||
        (!leaving() && !rf_stack_paused() && run(&ha, next) < 0))
        return -1;
    return followed;
}

static bool holds_replicas(const rf_cluster *cluster, const char *node)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(cluster, &cursor, &replica);)
        if (rf_replica_peer(&replica, node))
            return true;
    return false;
}

/* The removal itself refuses the leader and a node with replicas. */
int rf_ha_before_remove(const rf_cluster *cluster, rf_runner *runner, const char *node, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    const struct rf_cluster_member *member = rf_cluster_member(cluster, node);
    if (!member || !rf_cluster_setting(cluster, "ha") || member == cluster->leader || holds_replicas(cluster, node))
        return 0;
    const bool witness = cluster->witness && cluster->witness->mesh_key;
    if (cluster->members_count + witness <= RF_HA_VOTES)
        return rf_fail(err, RF_BAD_MACHINE,
                       "without %s the cluster would have fewer than three votes; add a node or remove `ha` from all "
                       "guests first, or rebuild it with `richtfest cluster ticket --replace`",
                       node);
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    if (rf_pacemaker_down(&pacemaker, node))
        return 0;
    rf_autojson json_t *report = rf_ha_report_of(cluster, runner, cluster->self, NULL);
    if (!rf_ha_report_spare_vote(report))
        return rf_fail(err, RF_BAD_MACHINE, "without %s the cluster would lose quorum; start the missing nodes", node);
    return rf_rpc(cluster, runner, member, &(struct rf_rpc_call){"ha-leave", NULL, LEAVE_SECONDS}, NULL, err);
}

int rf_verb_ha_leave(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    rf_autolock struct rf_lock lock = {0};
    if (rf_ha_lock("node", "converge", &lock, err) < 0 || rf_write_file(LEAVING, "", 0, 0600, err) < 0)
        return -1;
    return rf_stack_stop(request->runner, false, err);
}
