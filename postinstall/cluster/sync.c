/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/sync.h"

#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/state.h"

int rf_cluster_pull(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                    const json_t *version, rf_error **err)
{
    rf_autojson json_t *stored = rf_cluster_bundle_read(cluster->root, err), *bundle = NULL;
    if (!stored)
        return -1;
    if (rf_bundle_compare(version, stored) <= 0)
        return 0;
    if (rf_rpc(cluster, runner, member, &(struct rf_rpc_call){.verb = "fetch"}, &bundle, err) < 0)
        return -1;
    return rf_bundle_store(cluster->root, runner, cluster->self->id, bundle, err) < 0 ? -1 : 0;
}

static const struct rf_cluster_member *find_newest(const rf_cluster *cluster, const json_t *answers)
{
    const struct rf_cluster_member *newest = NULL;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const json_t *best = newest ? rf_rpc_result(answers, newest->id) : cluster->shared;
        if (rf_bundle_compare(rf_rpc_result(answers, cluster->members[i].id), best) > 0)
            newest = &cluster->members[i];
    }
    return newest;
}

/* Returns 1 if the members changed: the new ones have not been asked yet. */
static int sync_once(const char *root, rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
    if (!cluster)
        return -1;
    *ret_answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "version"});
    rf_cluster_answers_record(root, *ret_answers);
    const struct rf_cluster_member *newest = find_newest(cluster, *ret_answers);
    if (!newest)
        return 0;
    if (rf_cluster_pull(cluster, runner, newest, rf_rpc_result(*ret_answers, newest->id), err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, err);
    return bundle ? !json_equal(json_object_get(bundle, "members"), json_object_get(cluster->shared, "members")) : -1;
}

int rf_cluster_sync(const rf_cluster *cluster, rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    if (rf_bundle_resume(cluster->root, err) < 0)
        return -1;
    for (;;) {
        rf_autojson json_t *answers = NULL;
        const int outcome = sync_once(cluster->root, runner, &answers, err);
        if (outcome == 0 && ret_answers)
            *ret_answers = RF_STEAL(answers);
        if (outcome <= 0)
            return outcome;
    }
}
