/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest replicate and guest failover. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "installer/run/audit.h"
#include "installer/run/node_lock.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/restored.h"
#include "postinstall/operations/failover.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/replication/follow.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/send.h"

struct options {
    bool compare, replace, scheduled, off, discard_newer;
};

static void report_transfer(struct rf_call *call, const struct rf_node_guest *guest, const json_t *sent)
{
    rf_autofree char *bytes = rf_size_text((uint64_t)rf_json_integer(sent, "bytes", 0));
    rf_autofree char *seconds = rf_seconds_text(json_number_value(json_object_get(sent, "seconds")));
    rf_autofree char *message = rf_format("the copy of %s on %s is current; the %s sent %s in %s", guest->asked->name,
                                          rf_copy_standby(guest), rf_json_string(sent, "method"), bytes, seconds);
    if (call->json)
        rf_emit_message(rf_call_env(call)->events, RF_DONE, "%s", message);
    else
        puts(message);
}

static int replicate(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    struct rf_step_env *env = rf_call_env(call);
    env->events = options->scheduled ? NULL : env->events;
    rf_autofree char *kill_at = rf_session_kill_at();
    const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_REPLICATION, err);
    if (!guest)
        return -1;
    if (!options->scheduled && !rf_copy_standby(guest))
        return rf_fail(err, RF_BAD_MACHINE, "%s is not replicated; give it `replicate` in the profile", name);
    if (options->scheduled && !rf_replication_due(guest))
        return 0;
    if (options->scheduled && rf_guest_claim_try(call->node.model, name, RF_OP_REPLICATE, &call->node.claim, NULL) <= 0)
        return 0; /* the next synchronization tries again */
    if (!options->scheduled && rf_guest_claim(call->node.model, name, RF_OP_REPLICATE, &call->node.claim, err) < 0)
        return -1;
    const struct rf_send_options sending = {
        .compare = options->compare, .replace = options->replace, .kill_at = kill_at};
    rf_autojson json_t *sent = rf_send(guest, env, &sending, err);
    if (!sent || (options->replace && rf_copies_drop_others(guest, env->runner, err) < 0))
        return -1;
    report_transfer(call, guest, sent);
    return 0;
}

const struct rf_subcommand rf_cmd_guest_replicate = {
    RF_COMMAND("guest replicate", "GUEST [--compare | --replace-copy] [--if-due] [--json]", replicate),
    .summary = "update a replicated guest's copy now",
    .help = "Run it on the guest's host, which also does this automatically at the interval in the profile.\n"
            "An interrupted transfer leaves the previous copy whole.\n",
    RF_OPTIONS(RF_FLAG(compare, "compare", "read all data on both nodes, and send what differs"),
               RF_FLAG(replace, "replace-copy", "send all data, and overwrite the copy of another disk",
                       .effects = RF_DESTROYS_DATA),
               RF_FLAG(scheduled, "if-due", "do nothing unless a transfer is due and can start at once"),
               RF_OPTION_EVENTS),
    RF_ONE_GUEST,
    .access = RF_ACCESS_OPEN,
    .output = RF_OUTPUT_SESSION,
    .effects = RF_CHANGES_GUEST,
    .outlives_session = true,
};

static void report_failover(const struct rf_node_guest *guest, const json_t *point, bool json)
{
    const rf_profile *profile = guest->node->profile;
    rf_autofree char *age = rf_point_age_text(point);
    const char *pool = rf_json_string(point, "pool");
    rf_autofree char *message = rf_format(
        "%s runs on %s from %s %s%s", guest->asked->name, profile->node.id, pool ? "the shared pool" : "its copy of",
        pool ?: age, rf_restored_pending(guest) ? "; clients can connect once its after-restore hook has run" : "");
    rf_audit("guest-failover", "%s", message);
    rf_guest_result(profile, "failover", guest->asked->name, message, json);
}

/* The caller holds the node lock. Returns the copy's point. */
static json_t *fail_over_one(struct rf_call *call, const char *name, rf_error **err)
{
    const struct options *options = call->options;
    struct rf_step_env *env = rf_call_env(call);
    rf_autoonnode struct rf_on_node node = {0};
    rf_autojson json_t *answers = NULL;
    rf_autofree char *kill_at = rf_session_kill_at();
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || rf_cluster_sync(cluster, env->runner, &answers, err) < 0 || rf_on_node_open_partly(&node, err) < 0)
        return NULL;
    const struct rf_node_guest *guest = rf_find_guest(node.model, name, RF_HINT_REPLICATION, err);
    if (!guest || rf_guest_claim(node.model, name, RF_OP_FAILOVER, &node.claim, err) < 0)
        return NULL;
    const struct rf_failover_options asked = {
        .source_is_off = options->off, .discard_newer = options->discard_newer, .answers = answers, .kill_at = kill_at};
    json_t *point = rf_failover(guest, env, &asked, err);
    rf_lock_release(&node.claim);
    if (point)
        report_failover(guest, point, call->json);
    return point;
}

static void warn_of_newer_backups(json_t *points)
{
    rf_autoonnode struct rf_on_node node = {0};
    const char *name;
    json_t *point;
    if (rf_on_node_open_partly(&node, NULL) < 0)
        return;
    json_object_foreach(points, name, point)
    {
        const struct rf_node_guest *guest = rf_node_guest_named(node.model, name);
        rf_autofree char *newer =
            guest && !json_object_get(point, "pool") ? rf_failover_newer_backup(guest, point, true) : NULL;
        if (newer)
            fprintf(stderr, "richtfest: warning: %s\n", newer);
    }
}

/* Under one lock, because the run that follows a failover would keep the next one waiting for minutes. */
static int failover(struct rf_call *call, rf_error **err)
{
    rf_autolock struct rf_lock alone = {0};
    rf_autojson json_t *points = json_object();
    rf_autofree char *failures = NULL;
    enum rf_code code = RF_OK;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || rf_node_lock(RF_RUN_DIR, "richtfest guest failover", &alone, NULL, err) < 0)
        return -1;
    for (char *const *name = call->words; *name; name++) {
        rf_autoerror rf_error *error = NULL;
        if (json_object_get(points, *name) ||
            json_object_set_new(points, *name, fail_over_one(call, *name, &error)) == 0)
            continue;
        rf_autofree char *why = rf_error_text(error);
        rf_append(&failures, "%s%s%s%s", failures ? "\n" : "", call->words[1] ? *name : "", call->words[1] ? ": " : "",
                  why);
        code = code == RF_FAILED ? code : rf_error_code(error);
    }
    rf_lock_release(&alone);
    if (json_object_size(points)) {
        rf_run_argv(rf_call_env(call)->runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT),
                    NULL);             /* or the timer */
        warn_of_newer_backups(points); /* only now, as the repository may be down too */
    }
    return failures ? rf_fail(err, json_object_size(points) ? RF_FAILED : code, "%s", failures) : 0;
}

const struct rf_subcommand rf_cmd_guest_failover = {
    RF_COMMAND("guest failover", "GUEST… [--source-is-off] [--discard-newer] [--json]", failover),
    .summary = "start guests on this node from their copies or a shared pool",
    .help = "Run it on the standby. The writes since the last transfer are lost; without --source-is-off the command\n"
            "shows the copy's age. If the former host was the leader, this node becomes the leader. When the former\n"
            "host returns, it keeps its disks aside and becomes the standby.\n"
            "A guest in a shared pool can fail over to any member, and loses no synced write.\n"
            "Exit status 2: refused, and nothing changed. Exit status 3: it failed for a guest; run it again for that "
            "one.\n",
    RF_OPTIONS(RF_FLAG(off, "source-is-off", "confirm that the guest's unreachable host is powered off"),
               RF_FLAG(discard_newer, RF_DISCARD_NEWER, "fail over although a backup or another node's copy is newer",
                       .effects = RF_DESTROYS_DATA),
               RF_OPTION_EVENTS),
    .words = {1, RF_MANY, "expected a guest"},
    .access = RF_ACCESS_NODE,
    .output = RF_OUTPUT_SESSION,
    .effects = RF_CHANGES_GUEST | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
    .outlives_session = true,
};
