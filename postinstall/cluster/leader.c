/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/leader.h"

#include "base/core/memory.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/pacemaker_state.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/sync.h"

#include <string.h>

enum { COMMIT_SECONDS = 300 }; /* includes waiting for other changes */

/* A node counts from its first answer on, so an abandoned join cannot block the cluster. */
static bool counts(const rf_cluster *cluster, const struct rf_cluster_member *member, const json_t *answers)
{
    return member->client_key &&
           (!rf_bundle_entry(cluster->shared, "joining", member->id) || rf_rpc_result(answers, member->id));
}

int rf_cluster_majority(const rf_cluster *cluster, const json_t *answers, const char *without, rf_error **err)
{
    size_t total = 1, present = 1;
    rf_autofree char *reasons = NULL;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const char *why = rf_json_string(json_object_get(answers, member->id), "error");
        if (member == cluster->self || !counts(cluster, member, answers) ||
            (without && strcmp(without, member->id) == 0))
            continue;
        total++;
        if (rf_rpc_result(answers, member->id))
            present++;
        else
            rf_append(&reasons, "; %s", why ? why : member->id);
    }
    if (2 * present > total)
        return 0;
    return rf_fail(err, RF_FAILED, "no majority: only %zu of %zu nodes answered%s", present, total, reasons);
}

/* Only one partition has Corosync's quorum, so a member that it has fenced cannot be deciding anything itself. */
static const char *unaccounted_for(const rf_cluster *cluster, rf_runner *runner, const json_t *answers,
                                   const char *without)
{
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member == cluster->self || !counts(cluster, member, answers) || rf_rpc_result(answers, member->id) ||
            (without && strcmp(without, member->id) == 0))
            continue;
        if (rf_rpc_key_refused(json_object_get(answers, member->id)) || !rf_stack_node_down(runner, member->id))
            return member->id;
    }
    return NULL;
}

static int check_majority(const rf_cluster *cluster, rf_runner *runner, const struct rf_change *change,
                          const json_t *answers, rf_error **err)
{
    const char *without = rf_json_string(change->args, "without");
    rf_autoerror rf_error *error = NULL;
    if (rf_json_true(change->args, "minority") || rf_cluster_majority(cluster, answers, without, &error) == 0)
        return 0;
    const char *absent = unaccounted_for(cluster, runner, answers, without);
    rf_autofree char *why = rf_error_text(error);
    if (!absent)
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "%s; start or repair %s or, if it is lost for good, run `richtfest cluster ticket %s --replace`, which marks "
        "its unreplicated guests as lost",
        why, absent, absent);
}

static void tidy(json_t *bundle, const json_t *answers)
{
    json_t *files = json_object_get(bundle, "files"), *value;
    const char *key;
    void *next;
    json_object_foreach_safe(files, next, key, value)
    {
        if (!rf_files_owner(bundle, key))
            json_object_del(files, key);
    }
    json_object_del(json_object_get(bundle, "joining"), rf_json_string(bundle, "leader"));
    json_object_foreach((json_t *)answers, key, value)
    {
        if (rf_rpc_result(answers, key))
            json_object_del(json_object_get(bundle, "joining"), key);
    }
}

static void increment(json_t *bundle, const char *key)
{
    json_object_set_new(bundle, key, json_integer(rf_json_integer(bundle, key, 0) + 1));
}

/* The leader stores a bundle first, so that it never issues one serial twice. */
static int distribute(const rf_cluster *cluster, rf_runner *runner, const struct rf_change *change, rf_error **err)
{
    increment(change->bundle, "serial");
    const int stored = rf_bundle_store(cluster->root, runner, cluster->self->id, change->bundle, err);
    if (stored <= 0)
        return stored < 0 ? -1 : rf_fail(err, RF_FAILED, "another node has taken over as the leader; try again");
    const struct rf_rpc_call call = {.verb = "store", .args = change->bundle};
    rf_autojson json_t *receipts = rf_rpc_reachable(cluster, runner, change->answers, &call);
    if (check_majority(cluster, runner, change, receipts, err) < 0)
        return rf_wrap(err, "the change is stored on %s but not confirmed", cluster->self->id);
    return 0;
}

/* A leader that was away learns here that it has been replaced. */
static rf_cluster *survey(const struct rf_rpc_request *request, json_t **ret_answers, rf_error **err)
{
    if (rf_cluster_sync(request->cluster, request->runner, ret_answers, err) < 0)
        return NULL;
    return rf_cluster_load(request->cluster->root, err);
}

int rf_leader_commit(const struct rf_rpc_request *request, rf_edit *edit, json_t **ret_version, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *answers = NULL;
    if (rf_bundle_lock(request->cluster->root, "commit", &lock, err) < 0)
        return -1;
    rf_autocluster rf_cluster *cluster = survey(request, &answers, err);
    rf_autojson json_t *current = cluster ? rf_cluster_bundle_read(cluster->root, err) : NULL;
    if (!current)
        return -1;
    const char *leader = rf_json_string(current, "leader");
    if (!leader || strcmp(leader, cluster->self->id) != 0)
        return rf_fail(err, RF_FAILED, "%s is no longer the leader; try again", cluster->self->id);
    rf_autojson json_t *next = json_deep_copy(current);
    const struct rf_change change = {next, request->args, answers};
    if (edit(&change, err) < 0)
        return -1;
    tidy(next, answers);
    if (check_majority(cluster, request->runner, &change, answers, err) < 0)
        return rf_wrap(err, "nothing was changed");
    /* Repeating an unconfirmed change edits nothing, but must still reach a majority. */
    const bool confirm = !rf_json_true(request->args, "minority");
    if ((confirm || !json_equal(next, current)) && distribute(cluster, request->runner, &change, err) < 0)
        return -1;
    *ret_version = rf_bundle_version(next);
    return 0;
}

static int fail_asking(const rf_cluster *cluster, rf_error **err)
{
    rf_autojson json_t *answers = rf_cluster_answers_load(cluster->root);
    if (!json_object_get(json_object_get(answers, cluster->leader->id), "error"))
        return rf_wrap(err, "asking the leader");
    return rf_wrap(err, "asking the leader (if it is off, run `richtfest cluster takeover --leader-is-off`)");
}

int rf_leader_ask(const rf_cluster *cluster, rf_runner *runner, const char *verb, const json_t *args, rf_error **err)
{
    rf_autojson json_t *version = NULL;
    if (rf_rpc(cluster, runner, cluster->leader, &(struct rf_rpc_call){verb, args, COMMIT_SECONDS}, &version, err) < 0)
        return fail_asking(cluster, err);
    return rf_cluster_pull(cluster, runner, cluster->leader, version, err);
}

int rf_leader_submit(const rf_cluster *cluster, rf_runner *runner, const char *verb, rf_edit *edit, const json_t *args,
                     rf_error **err)
{
    rf_autojson json_t *version = NULL;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    const struct rf_rpc_request request = {.cluster = fresh, .runner = runner, .args = args};
    if (!fresh)
        return -1;
    if (fresh->leader == fresh->self)
        return rf_leader_commit(&request, edit, &version, err);
    return rf_leader_ask(fresh, runner, verb, args, err);
}

int rf_leader_seize(const rf_cluster *cluster, rf_runner *runner, const json_t *answers, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_bundle_lock(cluster->root, "commit", &lock, err) < 0)
        return -1;
    rf_autojson json_t *next = rf_cluster_bundle_read(cluster->root, err), *args = json_pack("{s:b}", "minority", true);
    if (!next)
        return -1;
    increment(next, "epoch");
    json_object_set_new(next, "leader", json_string(cluster->self->id));
    tidy(next, answers);
    return distribute(cluster, runner, &(struct rf_change){next, args, answers}, err);
}
