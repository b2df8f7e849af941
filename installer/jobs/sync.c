/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/sync.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "installer/engine/on_node.h"
#include "installer/jobs/hooks.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/converge.h"
#include "postinstall/network/cluster_steps.h"

#include <string.h>

#define APPLY_UNIT "richtfest-apply.service"

/* Prints the error, if any, and keeps the first exit status. */
static void report(struct rf_sync *sync, rf_error **error)
{
    const int failure = *error ? sync->say(RF_STEAL(*error)) : RF_OK;
    if (sync->code == RF_OK)
        sync->code = failure;
}

static void warn_unreachable(const json_t *answers)
{
    const char *id;
    json_t *answer;
    json_object_foreach((json_t *)answers, id, answer)
    {
        if (rf_json_string(answer, "error"))
            fprintf(stderr, "richtfest: warning: %s\n", rf_json_string(answer, "error"));
    }
}

/* A profile that this release refuses, such as one that a newer release stored before a rollback, must not cost the
 * cluster this node's vote and replicas. These hooks take what matters from the bundle. */
static void run_vital_hooks(struct rf_sync *sync, struct rf_step_env *env)
{
    static rf_sync_hook *const hooks[] = {rf_cluster_network_follow, rf_ha_converge};
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_private_there("", NULL) < 0 || rf_on_node_open_partly(&node, NULL) < 0 || !node.model->cluster)
        return;
    for (size_t i = 0; i < RF_COUNT(hooks); i++) {
        rf_error *error = NULL;
        hooks[i](node.model, env, &error);
        report(sync, &error);
    }
}

static void run_hooks(struct rf_sync *sync)
{
    rf_error *error = NULL;
    rf_events *events = rf_events_new(NULL);
    rf_events_add(events, rf_sink_console(STDERR_FILENO));
    struct rf_step_env env = {.runner = sync->runner, .events = events};
    for (rf_sync_hook *const *hook = rf_sync_hooks; *hook; hook++) {
        rf_autoonnode struct rf_on_node node = {0}; /* the previous hook may have changed the bundle */
        if (rf_on_node_open(&node, &error) == 0 && node.model->cluster)
            (*hook)(node.model, &env, &error);
        report(sync, &error);
        if (!node.model) {
            run_vital_hooks(sync, &env);
            break;
        }
    }
    rf_events_free(events);
}

/* Starting a unit that is running does nothing, so the change stays pending until that run has ended. */
static int start_apply(const char *root, rf_runner *runner, rf_error **err)
{
    rf_autofree char *state = NULL;
    if (!rf_cluster_needs_apply(root))
        return 0;
    if (rf_run_output(runner, RF_ARGV("systemctl", "show", "-P", "SubState", APPLY_UNIT), &state, err) < 0)
        return -1;
    if (rf_starts_with(state, "start"))
        return 0;
    if (rf_cluster_mark_applied(root, err) < 0) /* a profile that `apply` refuses is tried once, not every minute */
        return -1;
    return rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", APPLY_UNIT), err);
}

static char *stored_digest(const char *root)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, NULL);
    return rf_bundle_digest(bundle);
}

/* Repeats if a bundle arrived meanwhile: its attempt to start this service had no effect. */
void rf_sync_follow(struct rf_sync *sync, void (*hooks)(struct rf_sync *sync))
{
    rf_error *error = NULL;
    for (bool changed = true; changed && sync->code == RF_OK;) {
        rf_autofree char *before = stored_digest(sync->root);
        hooks(sync);
        rf_autofree char *after = stored_digest(sync->root);
        changed = strcmp(before, after) != 0;
    }
    start_apply(sync->root, sync->runner, &error);
    report(sync, &error);
}

int rf_sync_node(rf_runner *runner, rf_sync_say *say)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *answers = NULL;
    rf_error *error = NULL;
    struct rf_sync exchange = {.root = "", .runner = runner, .say = say}, hooks = exchange;
    if (rf_node_check(&error) < 0 || rf_private_there("", &error) < 0 || rf_bundle_lock("", "sync", &lock, &error) < 0)
        return say(error);
    if (rf_cluster_refresh("", runner, &answers, &error) == 0)
        warn_unreachable(answers);
    report(&exchange, &error);
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", exchange.code == RF_OK ? &error : NULL);
    if (cluster && rf_cluster_confirmed(cluster) && rf_cluster_report_restored(cluster, runner, &error) == 0)
        rf_cluster_share(cluster, runner, &error);
    report(&exchange, &error);
    if (rf_exists(RF_CLUSTER_BUNDLE))
        rf_sync_follow(&hooks, run_hooks);
    return exchange.code == RF_OK ? hooks.code : exchange.code;
}
