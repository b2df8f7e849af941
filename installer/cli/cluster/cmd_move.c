/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest move and cluster drain. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "installer/rpc/move_client.h"
#include "installer/rpc/move_unit.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/move/drain.h"

struct options {
    bool offline, allow_offline, drop_snapshots, undo;
    const char *bandwidth, *pool, *disk;
    struct rf_move_request request; /* from those above */
};

#define MOVE_OPTIONS                                                                                                   \
    RF_FLAG(offline, "offline", "shut a running guest down for the move; keeps its snapshots"),                        \
        RF_FLAG(allow_offline, "allow-offline", "do so only if the guest cannot move live"),                           \
        RF_FLAG(drop_snapshots, "drop-snapshots", "allow a live move to discard your snapshots",                       \
                .effects = RF_DESTROYS_DATA),                                                                          \
        RF_TEXT(bandwidth, "bandwidth", "SIZE",                                                                        \
                "copy at most SIZE per second, such as 50MB; default: cluster.bandwidth")

/* In the service, the events go to the command that has started it. */
static int check_request(struct rf_call *call)
{
    struct options *options = call->options;
    struct rf_move_request *request = &options->request;
    *request = (struct rf_move_request){.offline = options->offline,
                                        .allow_offline = options->allow_offline,
                                        .drop_snapshots = options->drop_snapshots,
                                        .pool = options->pool,
                                        .target = call->words[1]};
    if (call->count < call->command->words.max && !options->pool)
        return rf_wrong_words(call);
    if (options->disk && (!options->pool || !rf_disk_index_parse(options->disk, &request->disk)))
        return rf_usage(call, "--disk needs --pool and a number from 1 to %d", RF_GUEST_DISKS_MAX);
    if (options->bandwidth &&
        (rf_parse_size(options->bandwidth, &request->bandwidth, NULL) < 0 || request->bandwidth < RF_MIB))
        return rf_usage(call, "--bandwidth needs a size of at least 1MiB, such as 50MB");
    request->disk += options->disk != NULL;
    call->audience = rf_move_in_unit() ? RF_AUDIENCE_JSON : call->audience;
    call->output = options->undo ? RF_OUTPUT_WRAPPED : call->output;
    return 0;
}

static char *outcome_of(const struct rf_move_request *request)
{
    char *text = request->disk ? rf_format("disk %zu of %s is", request->disk, request->guest)
                               : rf_format("%s is", request->guest);
    if (request->target)
        rf_append(&text, " on %s", request->target);
    if (request->pool)
        rf_append(&text, " in pool %s", request->pool);
    return text;
}

static int move_and_report(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err)
{
    if (rf_move_dispatch(env, request, err) < 0)
        return -1;
    rf_autofree char *outcome = outcome_of(request);
    puts(outcome);
    fflush(stdout);
    return 0;
}

/* Returns 1 if the move is for this process to do, and otherwise has the service richtfest-KIND-SUBJECT do it. */
static int delegate(struct rf_call *call, const char *group, const char *kind, rf_error **err)
{
    rf_autoargv struct rf_argv again = {0};
    rf_argv_list(&again, RF_ARGV(group, kind));
    rf_argv_list(&again, (const char *const *)call->argv + 1);
    rf_argv_add(&again, NULL);
    const struct rf_move_unit unit = {kind, call->words[0], again.words};
    if (!rf_move_needs_unit(&unit))
        return 1;
    return rf_move_unit_run(&unit, rf_call_env(call), err) < 0 ? -1 : 0;
}

/* The service reports its error only as an event. */
static int finish(struct rf_call *call, const char *success)
{
    if (call->audience == RF_AUDIENCE_JSON)
        rf_call_end(call, call->error, success);
    return call->error && !rf_move_in_unit() ? -1 : (int)rf_error_code(call->error);
}

static int move(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    struct rf_move_request *request = &options->request;
    request->guest = call->words[0];
    rf_autofree char *message = outcome_of(request);
    if (delegate(call, "guest", "move", err) > 0)
        (call->json ? rf_move_dispatch : move_and_report)(rf_call_env(call), request, err);
    return finish(call, message);
}

const struct rf_subcommand rf_cmd_guest_move = {
    RF_COMMAND("guest move",
               "GUEST [NODE] [--pool NAME [--disk N]] [--offline | --allow-offline] [--drop-snapshots] [--bandwidth "
               "SIZE] [--json]",
               move),
    .summary = "move a guest to another cluster member or pool",
    .help =
        "A running guest keeps running, with its address and its connections inside the cluster. Unless it has\n"
        "`ha: true`, a live move discards its snapshots; your own need --drop-snapshots. Ctrl-C undoes the move.\n"
        "It runs as the service richtfest-move-GUEST, and continues if your session is dropped.\n"
        "Exit status 2: the move was refused and nothing changed. Exit status 3: it failed; the message says where\n"
        "the guest is.\n",
    RF_OPTIONS(MOVE_OPTIONS, RF_ONCE(pool, "pool", "NAME", "move the disks to this pool, of NODE or else of this node"),
               RF_ONCE(disk, "disk", "N", "put only this disk into that pool; 1 is the boot disk"), RF_OPTION_EVENTS),
    .words = {1, 2, "expected a guest and a node, or a guest and --pool"},
    .check = check_request,
    .access = RF_ACCESS_NODE,
    .output = RF_OUTPUT_SESSION,
    .effects = RF_CHANGES_GUEST | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};

static int move_with_event(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err)
{
    if (rf_move_dispatch(env, request, err) < 0)
        return -1;
    rf_autofree char *outcome = outcome_of(request);
    rf_emit_message(env->events, RF_PROGRESS, "%s", outcome);
    return 0;
}

static int drain_node(struct rf_step_env *env, const struct rf_drain *drain, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || rf_drain_run(cluster, env, drain, err) < 0)
        return -1;
    if (drain->move == move_and_report)
        printf("%s is drained\n", drain->node);
    fflush(stdout);
    return 0;
}

static int undo_drain(rf_runner *runner, const char *node, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || rf_drain_mark(cluster, runner, node, false, err) < 0)
        return -1;
    printf("%s takes guests again\n", node);
    return 0;
}

static int drain(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_drain job = {.node = call->words[0],
                                 .options = options->request,
                                 .move = call->json ? move_with_event : move_and_report,
                                 .cancelled = rf_move_cancelled};
    if (options->undo)
        return undo_drain(rf_call_runner(call), job.node, err);
    if (delegate(call, "cluster", "drain", err) > 0)
        drain_node(rf_call_env(call), &job, err);
    return finish(call, NULL);
}

const struct rf_subcommand rf_cmd_cluster_drain = {
    RF_COMMAND("cluster drain",
               "NODE [--offline | --allow-offline] [--drop-snapshots] [--bandwidth SIZE] [--json] | NODE --undo",
               drain),
    .summary = "move all guests and the leadership away from a member",
    .help = "Each guest goes to the member with the most free memory that accepts it. The node takes no guests until\n"
            "--undo. Exit status 3: some guests could not move; fix the listed causes and run the command again.\n"
            "It runs as the service richtfest-drain-NODE, and continues if your session is dropped.\n",
    RF_OPTIONS(MOVE_OPTIONS, RF_FLAG(undo, "undo", "let the node take guests again; moves none back"),
               RF_OPTION_EVENTS),
    .words = {1, 1, "expected a node"},
    .check = check_request,
    .access = RF_ACCESS_NODE,
    .output = RF_OUTPUT_SESSION,
    .effects = RF_CHANGES_GUEST | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};
