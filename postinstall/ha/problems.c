/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/problems.h"

#include "base/core/memory.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/front_home.h"
#include "postinstall/ha/qdevice.h"
#include "postinstall/ha/record.h"
#include "postinstall/ha/stack.h"

enum { FAILOVER_SECONDS = 24 * 3600, UNPUBLISHED_SECONDS = 300, LAN_MICROSECONDS = 2000 };

RF_PRINTF(3, 4) static void add(json_t *problems, const char *key, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *message = rf_format_list(format, arguments);
    va_end(arguments);
    json_array_append_new(problems, json_pack("{s:s,s:s,s:b}", "key", key, "message", message, "fails", false));
}

json_t *rf_ha_failover_record(const struct rf_replica *replica, const char *node, time_t now)
{
    return json_pack("{s:s,s:s,s:I}", "from", replica->host, "to", node, "time", (json_int_t)now);
}

static void add_failovers(json_t *problems, const rf_cluster *cluster, time_t now)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(cluster, &cursor, &replica);) {
        const json_t *record = json_object_get(rf_cluster_entry(cluster, replica.guest).ha, "failover");
        const char *from = rf_json_string(record, "from"), *to = rf_json_string(record, "to");
        const time_t when = (time_t)rf_json_integer(record, "time", 0);
        rf_autofree char *key = rf_format("failover/%s", replica.guest);
        char stamp[32];
        struct tm parts;
        if (from && to && now - when < FAILOVER_SECONDS && gmtime_r(&when, &parts) &&
            strftime(stamp, sizeof(stamp), "%Y-%m-%d %H:%M UTC", &parts))
            add(problems, key, "guest %s failed over from %s to %s at %s", replica.guest, from, to, stamp);
    }
}

static void add_unpublished(json_t *problems, const rf_node_model *model, time_t now)
{
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(model->cluster, &cursor, &replica);) {
        const time_t since = rf_record_failing_since(model->root, replica.guest);
        rf_autofree char *key = rf_format("ha/%s/firmware", replica.guest);
        if (since && now - since >= UNPUBLISHED_SECONDS && rf_same(replica.host, model->cluster->self->id))
            add(problems, key,
                "changes to the definition, UEFI variables or TPM of guest %s do not reach the other node, and a "
                "failover would lose them; see 'journalctl -u richtfest-ha-publish-%s'",
                replica.guest, replica.guest);
    }
}

/* The leader follows the role. */
static void add_front(json_t *problems, const rf_node_model *model)
{
    const struct rf_cluster_member *home = rf_front_home(model), *holder = model->cluster->leader;
    if (home && home != holder)
        add(problems, "front",
            "HTTPS and the VPN run on %s, but DNS is taken to name %s; they return when %s is available. To keep them "
            "on %s, point DNS at it and run 'sudo richtfest cluster takeover' there",
            holder->id, home->id, home->id, holder->id);
}

/* A member without any link is reported as unreachable. */
static void add_links(json_t *problems, const rf_cluster *cluster, rf_runner *runner)
{
    rf_autofree char *links = rf_corosync_links(runner);
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const struct rf_corosync_link mesh = rf_corosync_link(links, member->index, 0),
                                      second = rf_corosync_link(links, member->index, 1);
        rf_autofree char *key = rf_format("link/%s", member->id);
        if (member == cluster->self || !second.configured)
            continue;
        if (mesh.connected != second.connected)
            add(problems, key, "Corosync's link to %s over the %s is down; see 'sudo corosync-cfgtool -s'", member->id,
                mesh.connected ? "second network" : "mesh");
        else if (mesh.connected && rf_stack_timers() == &rf_timers[RF_TIMING_LAN] &&
                 (mesh.microseconds > LAN_MICROSECONDS || second.microseconds > LAN_MICROSECONDS))
            add(problems, key, "the latency to %s is above 2 ms, which is too slow for `cluster.timing: lan`",
                member->id);
    }
}

static void add_stack(json_t *problems, const rf_node_model *model, rf_runner *runner)
{
    const struct rf_timers *running = rf_stack_timers(), *wanted = &rf_timers[model->profile->cluster.timing];
    if (running != wanted)
        add(problems, "timing", "this node still runs with the %s timers; 'sudo richtfest reboot' applies `timing: %s`",
            running->name, wanted->name);
    if (rf_qdevice_waiting(model->cluster, runner))
        add(problems, "alone",
            "this node has started alone and runs no highly available guest before it has met the other node; if "
            "that node is powered off, run 'sudo richtfest cluster confirm'");
    add_links(problems, model->cluster, runner);
}

json_t *rf_ha_problems(const rf_node_model *model, rf_runner *runner, time_t now)
{
    if (!model->cluster || !model->cluster->leader || !rf_cluster_setting(model->cluster, "ha"))
        return NULL;
    json_t *problems = json_array();
    add_failovers(problems, model->cluster, now);
    add_unpublished(problems, model, now);
    add_front(problems, model);
    if (!*model->root && rf_stack_started())
        add_stack(problems, model, runner);
    return json_pack("{s:o}", "problems", problems);
}
