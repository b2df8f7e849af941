/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/report.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/qdevice.h"
#include "postinstall/ha/stack.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/record.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/pool.h"

enum { ASK_SECONDS = 45, LIBVIRT_SECONDS = 20 };

/* Only shares report it; asking Ceph for its usage would delay every verdict. */
static int require_writable(const char *name, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name);
    struct rf_pool_usage usage;
    if (!rf_pool_ops_of(pool)->volumes && rf_pool_usage("", name, &usage, NULL) == 0 && usage.read_only)
        return rf_fail(err, RF_FAILED, "%s", usage.health);
    return 0;
}

static int require_listed(const rf_node_model *node, const char *name, const json_t *record, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(node, name);
    if (json_array_size(json_object_get(record, "images")) < disks.count)
        return rf_fail(err, RF_FAILED, "its owner record lacks a disk; run 'richtfest cluster sync' on its node");
    return 0;
}

static void add_pool(json_t *report, const rf_node_model *node, const struct rf_replica *replica)
{
    rf_autoerror rf_error *error = NULL, *local = NULL;
    rf_autojson json_t *record = rf_owner_load_complete(replica->pool, replica->guest, &error);
    const bool usable = record && require_writable(replica->pool, &error) == 0;
    if (record && rf_domain_process(replica->guest) && rf_sharing_require_portable(node, replica->guest, &local) == 0)
        require_listed(node, replica->guest, record, &local);
    rf_autofree char *why = rf_error_text(error), *obstacle = rf_error_text(local);
    json_object_update_new(report,
                           json_pack("{s:b,s:s*,s:s*}", "pool", usable, "pool_error", why, "obstacle", obstacle));
}

static void add_replica(json_t *report, const rf_profile *profile, const struct rf_replica *replica)
{
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, LIBVIRT_SECONDS);
    const rf_node_model node = {.profile = profile, .root = (char *)"", .libvirt = libvirt};
    const struct rf_drbd_state state = rf_drbd_replica_state(replica);
    uint64_t memory = 0;
    const bool answered = rf_domain_memory_left(&node, &memory, NULL) == 0;
    json_object_update_new(report,
                           json_pack("{s:s,s:s,s:s,s:i,s:b,s:b,s:I}", "connection", state.connection, "disk",
                                     state.disk, "peer_disk", state.peer_disk, "synced", state.synced, "records",
                                     rf_record_exists(rf_record("", RF_REC_DEFINITION, replica->guest)), "libvirt",
                                     answered, "memory", (json_int_t)memory));
    if (replica->pool)
        add_pool(report, &node, replica);
}

static json_t *own_report(const rf_cluster *cluster, rf_runner *runner, const struct rf_replica *replica,
                          rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_stored_profile("", err);
    if (!profile)
        return NULL;
    const struct rf_quorum quorum = rf_quorum_query(runner);
    rf_autojson json_t *report =
        json_pack("{s:i,s:i,s:s,s:b}", "votes", quorum.present, "quorum", quorum.required, "timing",
                  rf_stack_timers()->name, "fencer", rf_pacemaker_fencer_ready(runner));
    if (rf_corosync_uses_witness(cluster))
        json_object_set_new(report, "witness",
                            json_boolean(quorum.witness && rf_qdevice_current(profile, cluster, runner)));
    if (replica)
        add_replica(report, profile, replica);
    return RF_STEAL(report);
}

int rf_verb_ha_state(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const char *name = rf_json_string(request->args, "guest");
    struct rf_replica replica;
    if (name && !rf_replica_find(request->cluster, name, &replica))
        return rf_fail(err, RF_FAILED, "this node's bundle has no such replica");
    *ret_result = own_report(request->cluster, request->runner, name ? &replica : NULL, err);
    return *ret_result ? 0 : -1;
}

json_t *rf_ha_report_of(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                        const struct rf_replica *replica)
{
    rf_autojson json_t *args = json_pack("{s:s*}", "guest", replica ? replica->guest : NULL);
    const struct rf_rpc_call call = {"ha-state", args, ASK_SECONDS};
    rf_autoerror rf_error *why = NULL;
    json_t *report = NULL;
    if (member == cluster->self)
        report = own_report(cluster, runner, replica, &why);
    else
        rf_rpc(cluster, runner, member, &call, &report, &why);
    rf_autofree char *text = report ? NULL : rf_error_text(why);
    return report ?: json_pack("{s:s}", "error", text);
}

bool rf_ha_report_spare_vote(const json_t *report)
{
    return rf_json_integer(report, "votes", 0) > rf_json_integer(report, "quorum", 0) &&
           !rf_json_false(report, "witness");
}
