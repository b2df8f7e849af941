/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/protection.h"

#include "base/core/memory.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/peer.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/ha/stack.h"
#include "postinstall/model/capacity.h"

#define NOT_RUNNING "Pacemaker does not run on this node; see `journalctl -u richtfest-cluster-sync -u pacemaker`"

/* Always returns false, for `return unprotected(...)`. */
RF_PRINTF(3, 4) static bool unprotected(json_t *verdict, const char *reason, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *detail = rf_format_list(format, arguments);
    va_end(arguments);
    json_object_set_new(verdict, "reason", json_string(reason));
    json_object_set_new(verdict, "detail", json_string(detail));
    return false;
}

static bool cluster_works(const struct rf_protection_input *input, json_t *verdict)
{
    if (input->replica->state == RF_REPLICA_ENABLING)
        return unprotected(verdict, "enabling", "its disk has not been copied to the replicas yet");
    if (input->replica->state == RF_REPLICA_DISABLING)
        return unprotected(verdict, "disabling", "its disk is being copied back to a file");
    if (input->replica->adding)
        return unprotected(verdict, "enabling", "it is off until its new data disk is replicated");
    if (input->replica->stopped)
        return unprotected(verdict, "stopped", input->replica->left ? "it is not in the profile" : "it was shut down");
    if (!input->pacemaker->status)
        return unprotected(verdict, "no-cluster", NOT_RUNNING);
    if (!rf_pacemaker_quorate(input->pacemaker))
        return unprotected(verdict, "no-quorum", "this node has no quorum");
    if (!rf_pacemaker_fences(input->pacemaker))
        return unprotected(verdict, "no-fencing", "watchdog fencing is not enabled in Pacemaker");
    if (rf_pacemaker_moving(input->pacemaker, input->replica->volume))
        return unprotected(verdict, "moving", "it is being moved");
    if (rf_pacemaker_unmanaged(input->pacemaker, input->replica->volume))
        return unprotected(verdict, "unmanaged", "it is in maintenance mode in Pacemaker");
    return true;
}

static bool guest_runs(const struct rf_protection_input *input, const char *active, json_t *verdict)
{
    const char *disk = rf_json_string(input->local, "disk");
    rf_autofree char *owner = rf_pacemaker_fence_owner(input->pacemaker, input->replica->volume);
    if (active)
        return rf_pacemaker_online(input->pacemaker, active) ||
               unprotected(verdict, "failover", "%s is lost or shutting down", active);
    if (owner && !rf_pacemaker_online(input->pacemaker, owner))
        return unprotected(verdict, "no-current-replica", "it is off: only %s has its latest writes", owner);
    if (disk && *disk && !rf_same(disk, "UpToDate") && !rf_same(rf_json_string(input->local, "peer_disk"), "UpToDate"))
        return unprotected(verdict, "no-current-replica",
                           "it is off: the replica on this node is %s, and the other is not available", disk);
    return unprotected(verdict, "not-running", "Pacemaker has not started it; see `crm_mon -1`");
}

static bool in_sync(const json_t *report, const char *standby, json_t *verdict)
{
    const char *connection = rf_json_string(report, "connection"), *disk = rf_json_string(report, "disk"),
               *peer_disk = rf_json_string(report, "peer_disk");
    const json_int_t synced = rf_json_integer(report, "synced", -1);
    if (!connection || !disk || !peer_disk)
        return unprotected(verdict, "unknown", "%s did not report on its replica: %s", standby,
                           rf_json_string(report, "error") ? rf_json_string(report, "error") : "no answer");
    if (synced >= 0) {
        json_object_set_new(verdict, "synced_percent", json_integer(synced));
        return unprotected(verdict, "resync", "the replica on %s is resynchronizing (%d%%)", standby, (int)synced);
    }
    if (!rf_same(connection, "Connected"))
        return unprotected(verdict, "disconnected", "the replicas are not connected (DRBD: %s)",
                           *connection ? connection : "down");
    if (!rf_same(disk, "UpToDate") || !rf_same(peer_disk, "UpToDate"))
        return unprotected(verdict, "degraded", "a replica is not current (DRBD: %s/%s)", disk, peer_disk);
    return true;
}

static bool has_disks(const struct rf_protection_input *input, const char *standby, json_t *verdict)
{
    const json_t *report = input->standby;
    if (!standby)
        return unprotected(verdict, "peer-down", "no other member is online");
    if (!rf_pacemaker_online(input->pacemaker, standby))
        return unprotected(verdict, "peer-down", "%s, which has the other replica, is not online", standby);
    if (!input->replica->pool)
        return (!input->local || in_sync(input->local, standby, verdict)) && in_sync(report, standby, verdict);
    if (!json_object_get(report, "pool"))
        return unprotected(verdict, "unknown", "%s did not report on its pool: %s", standby,
                           rf_json_string(report, "error") ?: "no answer");
    return rf_json_true(report, "pool") || unprotected(verdict, "pool-unreachable", "%s cannot take its disks: %s",
                                                       standby, rf_json_string(report, "pool_error") ?: "");
}

static bool standby_ready(const struct rf_protection_input *input, const char *standby, json_t *verdict)
{
    const char *volume = input->replica->volume;
    rf_autofree char *owner = rf_pacemaker_fence_owner(input->pacemaker, volume);
    if (!has_disks(input, standby, verdict))
        return false;
    if (!rf_json_true(input->standby, "fencer"))
        return unprotected(verdict, "no-fencing", "the fencer on %s has no watchdog device yet", standby);
    if (input->replica->pool ? rf_pacemaker_failed_on(input->pacemaker, volume, standby)
                             : owner || !rf_pacemaker_eligible(input->pacemaker, volume, standby))
        return unprotected(verdict, "standby-not-ready", "Pacemaker would not start it on %s yet", standby);
    if (!rf_json_true(input->standby, "records"))
        return unprotected(verdict, "standby-not-ready", "%s does not have its definition yet", standby);
    if (rf_json_false(input->standby, "libvirt"))
        return unprotected(verdict, "standby-not-ready", "libvirt does not answer on %s", standby);
    const char *obstacle = input->obstacle ?: rf_json_string(input->active, "obstacle");
    if (obstacle)
        return unprotected(verdict, "standby-not-ready", "%s", obstacle);
    if ((uint64_t)rf_json_integer(input->standby, "memory", 0) < input->memory)
        return unprotected(verdict, "no-memory", "%s has too little free memory for the guests that it would take over",
                           standby);
    return true;
}

/* Votes are counted per node: one may have the witness's while the other does not. */
static bool spare_vote(const json_t *report, const char *node, json_t *verdict)
{
    if (rf_json_string(report, "error"))
        return unprotected(verdict, "unknown", "%s did not report on its votes: %s", node,
                           rf_json_string(report, "error"));
    return rf_ha_report_spare_vote(report) ||
           unprotected(verdict, RF_PROTECTION_NO_SPARE_VOTE,
                       "%s lacks the vote of the witness or of another node, so one more failure would cost the quorum",
                       node);
}

static char *active_node(const struct rf_pacemaker *pacemaker, const struct rf_replica *replica)
{
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica->volume);
    rf_autofree char *node = rf_pacemaker_location(pacemaker, id);
    return replica->pool || rf_replica_peer(replica, node) ? RF_STEAL(node) : NULL;
}

json_t *rf_protection_judge(const struct rf_protection_input *input)
{
    const struct rf_replica *replica = input->replica;
    rf_autofree char *active = active_node(input->pacemaker, replica);
    const char *standby = input->candidate ?: rf_replica_peer(replica, active);
    json_t *verdict = json_pack("{s:b,s:[s,s],s:s*,s:s*}", "protected", false, "nodes", replica->nodes[0],
                                replica->nodes[1], "active", active, "standby", standby);
    if (replica->pool)
        json_object_update_new(verdict, json_pack("{s:[s*,s*],s:s}", "nodes", active, standby, "pool", replica->pool));
    if (cluster_works(input, verdict) && guest_runs(input, active, verdict) && standby_ready(input, standby, verdict) &&
        spare_vote(input->standby, standby, verdict) && spare_vote(input->active, active, verdict))
        json_object_set_new(verdict, "protected", json_true());
    return verdict;
}

/* NULL if `node` is NULL or offline. */
static json_t *report_of(const rf_cluster *cluster, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                         const struct rf_replica *replica, const char *node)
{
    const struct rf_cluster_member *member = rf_cluster_member(cluster, node);
    if (!member || (member != cluster->self && !rf_pacemaker_online(pacemaker, node)))
        return NULL;
    return rf_ha_report_of(cluster, runner, member, replica);
}

/* Completes `input` with the nodes' reports, and judges it. */
static json_t *ask_and_judge(const rf_cluster *cluster, rf_runner *runner, struct rf_protection_input input)
{
    const struct rf_pacemaker *pacemaker = input.pacemaker;
    const struct rf_replica *replica = input.replica;
    rf_autofree char *active = active_node(pacemaker, replica);
    const char *self = cluster->self->id, *standby = input.candidate ?: rf_replica_peer(replica, active);
    rf_autojson json_t *local =
        rf_replica_peer(replica, self) ? report_of(cluster, runner, pacemaker, replica, self) : NULL;
    rf_autojson json_t *of_standby =
        local && rf_same(standby, self) ? json_incref(local) : report_of(cluster, runner, pacemaker, replica, standby);
    rf_autojson json_t *of_active =
        local && rf_same(active, self) ? json_incref(local) : report_of(cluster, runner, pacemaker, replica, active);
    input.local = local;
    input.standby = of_standby;
    input.active = of_active;
    return rf_protection_judge(&input);
}

json_t *rf_protection_query(const rf_cluster *cluster, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                            const struct rf_replica *replica, uint64_t memory)
{
    const struct rf_protection_input input = {.pacemaker = pacemaker, .replica = replica, .memory = memory};
    return ask_and_judge(cluster, runner, input);
}

uint64_t rf_protection_memory(const rf_node_model *model, const struct rf_pacemaker *pacemaker,
                              const struct rf_replica *replica)
{
    rf_autofree char *active = active_node(pacemaker, replica);
    struct rf_replica other;
    uint64_t sum = 0;
    for (size_t cursor = 0; rf_replica_next(model->cluster, &cursor, &other);) {
        const struct rf_node_guest *guest = rf_node_guest_named(model, other.guest);
        rf_autofree char *host = active_node(pacemaker, &other);
        if (guest && rf_same(host, active) &&
            (other.pool || replica->pool || rf_same(rf_replica_peer(&other, host), rf_replica_peer(replica, active))))
            sum += guest->memory + RF_GUEST_OVERHEAD;
    }
    return sum;
}

static json_t *verdict_with(const rf_node_model *model, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                            const struct rf_replica *replica, const char *candidate)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, replica->guest);
    rf_autofree char *active = active_node(pacemaker, replica), *obstacle = NULL;
    rf_autoerror rf_error *why = NULL;
    const char *standby = candidate ?: rf_replica_peer(replica, active);
    if (guest && standby && rf_ha_require_peer(model->cluster, guest, standby, &why) < 0)
        obstacle = rf_error_text(why);
    const struct rf_protection_input input = {.pacemaker = pacemaker,
                                              .replica = replica,
                                              .obstacle = obstacle,
                                              .candidate = candidate,
                                              .memory = rf_protection_memory(model, pacemaker, replica)};
    return ask_and_judge(model->cluster, runner, input);
}

/* In a shared pool, one member that could take over is enough: Pacemaker tries each. */
static json_t *verdict_of(const rf_node_model *model, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                          const struct rf_replica *replica)
{
    rf_autofree char *active = active_node(pacemaker, replica);
    json_t *verdict = NULL;
    for (size_t i = 0; replica->pool && active && i < model->cluster->members_count; i++) {
        const char *node = model->cluster->members[i].id;
        if (rf_same(node, active) || !rf_pacemaker_online(pacemaker, node))
            continue;
        json_decref(verdict);
        verdict = verdict_with(model, runner, pacemaker, replica, node);
        if (rf_json_true(verdict, "protected"))
            break;
    }
    return verdict ?: verdict_with(model, runner, pacemaker, replica, NULL);
}

static size_t load_of(const rf_cluster *cluster, const char *node)
{
    struct rf_replica replica;
    size_t load = rf_json_true(rf_cluster_setting(cluster, "drained"), node) ? RF_DRBD_MINORS : 0;
    for (size_t cursor = 0; rf_replica_next(cluster, &cursor, &replica);)
        load += rf_replica_peer(&replica, node) != NULL;
    return load;
}

static char *cluster_unready(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker)
{
    if (rf_corosync_votes(cluster) < RF_HA_VOTES)
        return rf_format("the cluster has %u of three votes; %s", rf_corosync_votes(cluster),
                         cluster->members_count == 2 && cluster->witness ? "run `richtfest cluster witness`"
                                                                         : "let the other nodes join");
    if (!pacemaker->status)
        return rf_strdup(NOT_RUNNING);
    if (!rf_pacemaker_quorate(pacemaker))
        return rf_strdup("this node has no quorum");
    return rf_pacemaker_fences(pacemaker) ? NULL : rf_strdup("the leader has not enabled fencing yet");
}

const char *rf_protection_choose(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker, const char *host,
                                 char **ret_why)
{
    const char *best = NULL;
    if ((*ret_why = cluster_unready(cluster, pacemaker)))
        return NULL;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const char *node = cluster->members[i].id;
        if (!rf_same(node, host) && rf_pacemaker_online(pacemaker, node) &&
            (!best || load_of(cluster, node) < load_of(cluster, best)))
            best = node;
    }
    if (best && rf_pacemaker_online(pacemaker, host))
        return best;
    *ret_why = rf_strdup("its node and a second one must be online in Pacemaker");
    return NULL;
}

static json_t *pending(const struct rf_node_guest *guest, const struct rf_pacemaker *pacemaker)
{
    json_t *verdict = json_pack("{s:b}", "protected", false);
    rf_autofree char *why = NULL;
    rf_protection_choose(guest->node->cluster, pacemaker, guest->host, &why);
    if (!why && rf_cluster_entry(guest->node->cluster, guest->asked->name).pool)
        why = rf_strdup("'richtfest apply --node' has not handed it to Pacemaker yet");
    if (!why && rf_profile_guest_shared(guest->node->profile, guest->asked))
        why = rf_format("it is not in its shared pool yet; if it exists, run 'richtfest guest move %s --pool %s'",
                        guest->asked->name, rf_profile_disk_pool(guest->asked, 0));
    unprotected(verdict, "pending", "%s", why ? why : "its disk is replicated once it has been healthy");
    return verdict;
}

static void add_all(const rf_node_model *model, rf_runner *runner, const struct rf_pacemaker *pacemaker, json_t *guests)
{
    for (size_t i = 0; i < json_array_size(guests); i++) {
        json_t *entry = json_array_get(guests, i);
        const struct rf_node_guest *guest = rf_node_guest_named(model, rf_json_string(entry, "name"));
        struct rf_replica replica;
        if (guest && rf_replica_find(model->cluster, guest->asked->name, &replica)) {
            json_t *verdict = verdict_of(model, runner, pacemaker, &replica);
            rf_autofree char *problem = rf_replicas_growth_problem(replica.volume);
            if (problem)
                json_object_set_new(verdict, "growth_error", json_string(problem));
            json_object_set_new(entry, "ha", verdict);
        } else if (guest && guest->asked->ha) {
            json_object_set_new(entry, "ha", pending(guest, pacemaker));
        }
    }
}

void rf_protection_add(const rf_node_model *model, rf_runner *runner, json_t *here, json_t *elsewhere)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    if (!model->cluster)
        return;
    if (!*model->root && rf_stack_started())
        rf_pacemaker_read(runner, &pacemaker, NULL);
    add_all(model, runner, &pacemaker, here);
    add_all(model, runner, &pacemaker, elsewhere);
}

static int check_guests(const rf_node_model *model, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                        rf_error **err)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(model->cluster, &cursor, &replica);) {
        if (replica.stopped && !replica.adding)
            continue;
        rf_autojson json_t *verdict = verdict_of(model, runner, pacemaker, &replica);
        if (!rf_json_true(verdict, "protected"))
            return rf_fail(err, RF_BAD_MACHINE, "HA guest %s is not protected: %s", replica.guest,
                           rf_json_string(verdict, "detail"));
    }
    return 0;
}

int rf_protection_may_leave(const rf_node_model *model, rf_runner *runner, const char *node, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica any = {0};
    size_t cursor = 0;
    if (!cluster || (!rf_replica_next(cluster, &cursor, &any) && !rf_cluster_setting(cluster, "ha")))
        return 0;
    if (rf_pacemaker_read(runner, &pacemaker, NULL) < 0)
        return rf_fail(err, RF_BAD_MACHINE, NOT_RUNNING);
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (rf_same(member->id, node) || rf_pacemaker_down(&pacemaker, member->id))
            continue;
        rf_autojson json_t *report = rf_ha_report_of(cluster, runner, member, any.guest ? &any : NULL);
        if (rf_json_string(report, "error"))
            return rf_fail(err, RF_BAD_MACHINE, "%s did not report on its votes: %s", member->id,
                           rf_json_string(report, "error"));
        if (!rf_ha_report_spare_vote(report))
            return rf_fail(err, RF_BAD_MACHINE,
                           "without %s, %s would lose quorum and reset itself: it lacks the vote of the witness or of "
                           "another node",
                           node, member->id);
    }
    return check_guests(model, runner, &pacemaker, err);
}

void rf_protection_append(char **text, const json_t *guest)
{
    const json_t *verdict = json_object_get(guest, "ha");
    const char *standby = rf_json_string(verdict, "standby"), *detail = rf_json_string(verdict, "detail");
    if (rf_json_true(verdict, "protected") && standby)
        rf_append(text, "  high availability:       protected; %s can take over\n", standby);
    else if (detail)
        rf_append(text, "  high availability:       UNPROTECTED: %s\n", detail);
    if (rf_json_string(verdict, "growth_error"))
        rf_append(text, "  warning:                 its volume is filling up: %s\n",
                  rf_json_string(verdict, "growth_error"));
}
