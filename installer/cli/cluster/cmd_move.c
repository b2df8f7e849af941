/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest move and cluster drain. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/rpc/move_client.h"
#include "installer/rpc/move_unit.h"
#include "installer/run/session.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/move/drain.h"

#include <signal.h>
#include <string.h>

struct options {
    bool offline, allow_offline, drop_snapshots, undo, json;
    const char *bandwidth, *pool, *disk;
};

#define MOVE_OPTIONS                                                                                                   \
    RF_OPTION_FLAG(struct options, offline, "offline", "shut a running guest down for the move; keeps its snapshots"), \
        RF_OPTION_FLAG(struct options, allow_offline, "allow-offline", "do so only if the guest cannot move live"),    \
        RF_OPTION_FLAG(struct options, drop_snapshots, "drop-snapshots",                                               \
                       "allow a live move to discard your snapshots"),                                                 \
        RF_OPTION_TEXT(struct options, bandwidth, "bandwidth", "SIZE",                                                 \
                       "copy at most SIZE per second, such as 50MB; default: cluster.bandwidth")

static const struct rf_option move_known[] = {
    MOVE_OPTIONS,
    RF_OPTION_ONCE(struct options, pool, "pool", "NAME", "move the disks to this pool, of NODE or else of this node"),
    RF_OPTION_ONCE(struct options, disk, "disk", "N", "put only this disk into that pool; 1 is the boot disk"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines"),
    {0}};
static const struct rf_option drain_known[] = {
    MOVE_OPTIONS,
    RF_OPTION_FLAG(struct options, undo, "undo", "let the node take guests again; moves none back"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines"),
    {0}};

/* Returns the words, or NULL after a usage message. */
static char **parse(const struct rf_subcommand *self, int argc, char **argv, int wanted, struct options *options,
                    struct rf_move_request *request)
{
    char **words;
    const int count = rf_read_options(self, argc, argv, options, &words);
    *request = (struct rf_move_request){.offline = options->offline,
                                        .allow_offline = options->allow_offline,
                                        .drop_snapshots = options->drop_snapshots,
                                        .pool = options->pool};
    if (count < 0)
        return NULL;
    if (count != wanted && !(options->pool && count == 1))
        rf_say_usage(self, "expected %s", wanted == 1 ? "a node" : "a guest and a node, or a guest and --pool");
    else if (options->disk && (!options->pool || !rf_disk_index_parse(options->disk, &request->disk)))
        rf_say_usage(self, "--disk needs --pool and a number from 1 to %d", RF_GUEST_DISKS_MAX);
    else if (options->bandwidth &&
             (rf_parse_size(options->bandwidth, &request->bandwidth, NULL) < 0 || request->bandwidth < RF_MIB))
        rf_say_usage(self, "--bandwidth needs a size of at least 1MiB, such as 50MB");
    else {
        request->disk += options->disk != NULL;
        request->target = count == 2 ? words[1] : NULL;
        return words;
    }
    return NULL;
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

/* The command line for the service. `command` is the subcommand's two words. The caller frees the array. */
static const char **repeat(const char *const *command, int argc, char **argv)
{
    const char **words = rf_alloc(((size_t)argc + 2) * sizeof(*words));
    memcpy(words, command, 2 * sizeof(*words));
    memcpy(words + 2, argv + 1, ((size_t)argc - 1) * sizeof(*words));
    words[argc + 1] = NULL;
    return words;
}

struct task {
    struct rf_move_unit unit;
    int (*run)(struct rf_step_env *env, const void *arg, rf_error **err);
    const void *arg;
    bool json;
    const char *success; /* the message of the last event */
};

static int run_task(const struct task *task)
{
    rf_error *error = NULL;
    const bool inside = rf_move_in_unit(), events = inside || task->json;
    if (inside)
        signal(SIGPIPE, SIG_IGN);
    rf_autosession struct rf_session session;
    rf_session_open(&session, events ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, NULL, "cluster");
    struct rf_step_env env = {.runner = session.runner, .events = session.events};
    if (rf_node_check(&error) == 0 && rf_move_needs_unit(&task->unit))
        rf_move_unit_run(&task->unit, &env, &error);
    else if (!error)
        task->run(&env, task->arg, &error);
    if (events)
        rf_session_end(&session, error, task->success);
    if (!error || !inside)
        return error ? rf_say_error(error) : RF_OK;
    rf_autoerror rf_error *reported = error;
    return rf_error_code(reported);
}

static int move_quietly(struct rf_step_env *env, const void *request, rf_error **err)
{
    return rf_move_dispatch(env, request, err);
}

static int move_aloud(struct rf_step_env *env, const void *request, rf_error **err)
{
    return move_and_report(env, request, err);
}

static int move(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    struct rf_move_request request;
    rf_autofree const char **again = repeat(RF_ARGV("guest", "move"), argc, argv);
    char **words = parse(self, argc, argv, 2, &options, &request);
    if (!words)
        return RF_USAGE;
    request.guest = words[0];
    rf_autofree char *message = outcome_of(&request);
    const struct task task = {
        {"move", request.guest, again}, options.json ? move_quietly : move_aloud, &request, options.json, message};
    return run_task(&task);
}

const struct rf_subcommand rf_cmd_guest_move = {
    .name = "guest move",
    .usage = "GUEST [NODE] [--pool NAME [--disk N]] [--offline | --allow-offline] [--drop-snapshots] [--bandwidth "
             "SIZE] [--json]",
    .summary = "move a guest to another cluster member or pool",
    .options = move_known,
    .help =
        "A running guest keeps running, with its address and its connections inside the cluster. Unless it has\n"
        "`ha: true`, a live move discards its snapshots; your own need --drop-snapshots. Ctrl-C undoes the move.\n"
        "It runs as the service richtfest-move-GUEST, and continues if your session is dropped.\n"
        "Exit status 2: the move was refused and nothing changed. Exit status 3: it failed; the message says where\n"
        "the guest is.\n",
    .run = move,
};

static int move_with_event(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err)
{
    if (rf_move_dispatch(env, request, err) < 0)
        return -1;
    rf_autofree char *outcome = outcome_of(request);
    rf_emit_message(env->events, RF_PROGRESS, "%s", outcome);
    return 0;
}

static int drain_node(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_drain *drain = arg;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || rf_drain_run(cluster, env, drain, err) < 0)
        return -1;
    if (drain->move == move_and_report)
        printf("%s is drained\n", drain->node);
    fflush(stdout);
    return 0;
}

static int undo_drain(const char *node, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = rf_node_check(err) < 0 ? NULL : rf_cluster_load("", err);
    if (!cluster || rf_drain_mark(cluster, runner, node, false, err) < 0)
        return -1;
    printf("%s takes guests again\n", node);
    return 0;
}

static int drain(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    struct rf_drain job = {.move = move_and_report, .cancelled = rf_move_cancelled};
    rf_autofree const char **again = repeat(RF_ARGV("cluster", "drain"), argc, argv);
    char **words = parse(self, argc, argv, 1, &options, &job.options);
    rf_error *error = NULL;
    if (!words)
        return RF_USAGE;
    job.node = words[0];
    if (options.undo) {
        rf_events *events = options.json ? rf_guest_events_begin() : NULL;
        undo_drain(job.node, &error);
        return rf_guest_events_end(events, error);
    }
    if (options.json)
        job.move = move_with_event;
    const struct task task = {{"drain", job.node, again}, drain_node, &job, options.json, NULL};
    return run_task(&task);
}

const struct rf_subcommand rf_cmd_cluster_drain = {
    .name = "cluster drain",
    .usage = "NODE [--offline | --allow-offline] [--drop-snapshots] [--bandwidth SIZE] [--json] | NODE --undo",
    .summary = "move all guests and the leadership away from a member",
    .options = drain_known,
    .help = "Each guest goes to the member with the most free memory that accepts it. The node takes no guests until\n"
            "--undo. Exit status 3: some guests could not move; fix the listed causes and run the command again.\n"
            "It runs as the service richtfest-drain-NODE, and continues if your session is dropped.\n",
    .run = drain,
};
