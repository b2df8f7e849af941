/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/move_client.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/engine/on_node.h"
#include "installer/rpc/move_events.h"
#include "installer/run/session.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/record.h"
#include "postinstall/move/move.h"
#include "postinstall/operations/pool_move.h"

#include <poll.h>
#include <signal.h>
#include <string.h>

enum { REMOTE_SECONDS = 7 * 24 * 3600 };

static const int cancel_signals[] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t signalled;

static void on_signal(int number)
{
    (void)number;
    signalled = 1;
}

static void handle_signals(void (*handler)(int))
{
    const struct sigaction action = {.sa_handler = handler, .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
    for (size_t i = 0; i < RF_COUNT(cancel_signals); i++)
        sigaction(cancel_signals[i], &action, NULL);
}

bool rf_move_cancelled(void)
{
    return signalled;
}

static bool caller_gone(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return signalled || poll(&output, 1, 0) > 0;
}

/* While the move waits for the lock, a signal still ends the process. */
static int attempt(struct rf_step_env *env, const struct rf_move_request *request, bool (*cancelled)(void),
                   bool *ret_try_offline, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *kill_at = rf_session_kill_at();
    if (rf_on_node_claim(&node, request->guest, RF_OP_MOVE, err) < 0)
        return -1;
    const struct rf_move_options options = {cancelled, kill_at, &node.lock, ret_try_offline};
    handle_signals(on_signal);
    const bool local = !request->target || (request->pool && strcmp(request->target, node.profile->node.id) == 0);
    const int outcome = (local ? rf_pool_move : rf_move_guest)(node.model, env, request, &options, err);
    handle_signals(SIG_DFL);
    return outcome;
}

static void say_waiting(void *data, const char *holder)
{
    rf_step_note(data, "waiting for %s", holder);
}

/* A node sends one guest at a time, so that moves neither exceed the bandwidth nor count on the same free space. */
static int move_from_here(struct rf_step_env *env, const struct rf_move_request *request, bool (*cancelled)(void),
                          rf_error **err)
{
    rf_autolock struct rf_lock turn = {0};
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *what = rf_format("the move of %s", request->guest);
    rf_autofree char *path = rf_record_path(rf_record("", RF_LOCK_MOVE, NULL));
    bool try_offline = false;
    if (rf_make_dirs(RF_RUN_DIR, 0700, err) < 0 || rf_lock_take(path, what, say_waiting, env, &turn, NULL, err) < 0)
        return -1;
    if (attempt(env, request, cancelled, &try_offline, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    if (!try_offline || !request->allow_offline || cancelled())
        return rf_fail(err, rf_error_code(error), "%s", why);
    struct rf_move_request offline = *request;
    offline.offline = true;
    rf_step_note(env, "trying an offline move instead: %s", why);
    return attempt(env, &offline, cancelled, NULL, err);
}

int rf_verb_move(const struct rf_rpc_request *rpc, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *args = json_loadf(stdin, 0, NULL);
    const struct rf_move_request request = {
        .guest = rf_json_string(args, "guest"),
        .target = rf_json_string(args, "target"),
        .offline = rf_json_true(args, "offline"),
        .allow_offline = rf_json_true(args, "allow_offline"),
        .drop_snapshots = rf_json_true(args, "drop_snapshots"),
        .bandwidth = (uint64_t)rf_json_integer(args, "bandwidth", 0),
        .pool = rf_json_string(args, "pool"),
        .disk = (size_t)rf_json_integer(args, "disk", 0),
    };
    if (!request.guest || !request.target)
        return rf_fail(err, RF_FAILED, "the request is incomplete");
    signal(SIGPIPE, SIG_IGN);
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_JSON, NULL, rpc->cluster->self->id);
    struct rf_step_env env = {.runner = session.runner, .events = session.events};
    if (rf_cluster_sync(rpc->cluster, env.runner, NULL, &error) == 0)
        move_from_here(&env, &request, caller_gone, &error);
    rf_session_end(&session, error, NULL);
    return 0;
}

static int move_from(const rf_cluster *cluster, const struct rf_cluster_member *source, struct rf_step_env *env,
                     const struct rf_move_request *request, rf_error **err)
{
    const struct rf_ssh_target target = {source->id, source->endpoint, source->host_key, RF_CLUSTER_CLIENT_KEY};
    rf_autojson json_t *args =
        json_pack("{s:s,s:s,s:b,s:b,s:b,s:I,s:s*,s:i}", "guest", request->guest, "target", request->target, "offline",
                  request->offline, "allow_offline", request->allow_offline, "drop_snapshots", request->drop_snapshots,
                  "bandwidth", (json_int_t)request->bandwidth, "pool", request->pool, "disk", (int)request->disk);
    rf_autofree char *input = rf_json_text(args);
    rf_autorelay struct rf_relay relay = {.events = env->events, .text = stderr};
    const struct rf_command command = {.input = input,
                                       .input_size = strlen(input),
                                       .seconds = REMOTE_SECONDS,
                                       .on_output = rf_relay_output,
                                       .data = &relay};
    rf_autoresult struct rf_result result = {0};
    if (rf_cluster_ssh(env->runner, &target, "move", command, &result, err) < 0)
        return -1;
    if (!relay.end)
        return rf_fail(
            err, RF_FAILED,
            "lost the connection to %s, which completes or undoes the move; see 'richtfest status --cluster'",
            source->id);
    return rf_relay_outcome(&relay, err) < 0 ? -1 : rf_cluster_sync(cluster, env->runner, NULL, err);
}

static rf_cluster *current_view(rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autocluster rf_cluster *stored = rf_node_check(err) < 0 ? NULL : rf_cluster_load("", err);
    return !stored || rf_cluster_sync(stored, runner, ret_answers, err) < 0 ? NULL : rf_cluster_load("", err);
}

static int require_answer(const rf_cluster *cluster, const json_t *answers, const struct rf_cluster_member *member,
                          const char *guest, rf_error **err)
{
    const char *why = member ? rf_json_string(json_object_get(answers, member->id), "error") : NULL;
    return why && member != cluster->self ? rf_fail(err, RF_BAD_MACHINE, "cannot move %s: %s", guest, why) : 0;
}

int rf_move_dispatch(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err)
{
    rf_autojson json_t *answers = NULL;
    if (!request->target)
        return move_from_here(env, request, rf_move_cancelled, err);
    rf_autocluster rf_cluster *cluster = current_view(env->runner, &answers, err);
    if (!cluster)
        return -1;
    if (request->pool && !rf_cluster_all_support(cluster, RF_CLUSTER_LEVEL_2))
        return rf_fail(err, RF_BAD_MACHINE, "a member runs a Richtfest without pools; upgrade it first");
    const struct rf_cluster_member *source = rf_cluster_member(cluster, rf_cluster_placement(cluster, request->guest));
    const struct rf_cluster_member *target = rf_cluster_member(cluster, request->target);
    if (!source || !target)
        return rf_move_check_request(cluster, request, err);
    if (require_answer(cluster, answers, source, request->guest, err) < 0 ||
        require_answer(cluster, answers, target, request->guest, err) < 0 ||
        require_answer(cluster, answers, cluster->leader, request->guest, err) < 0)
        return -1;
    if (source == cluster->self)
        return move_from_here(env, request, rf_move_cancelled, err);
    return move_from(cluster, source, env, request, err);
}
