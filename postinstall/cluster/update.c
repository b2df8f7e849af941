/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/update.h"

#include "base/core/digest.h"
#include "base/core/memory.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/leader.h"

#include <string.h>

static int edit_patch(const struct rf_change *change, rf_error **err)
{
    rf_autofree char *mismatch = rf_bundle_mismatch(change->bundle, json_object_get(change->args, "expect"));
    if (mismatch)
        return rf_fail(err, RF_FAILED, "%s has changed in the cluster in the meantime; try again", mismatch);
    rf_bundle_patch(change->bundle, json_object_get(change->args, "patch"));
    return 0;
}

int rf_cluster_update(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_update *update,
                      rf_error **err)
{
    rf_autojson json_t *args = json_pack("{s:O*,s:O*,s:b,s:s*}", "patch", update->patch, "expect", update->expect,
                                         "minority", update->minority, "without", update->without);
    return rf_leader_submit(cluster, runner, "update", edit_patch, args, err);
}

int rf_cluster_lead(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    rf_autojson json_t *answers = NULL;
    if (rf_cluster_sync(cluster, runner, &answers, err) < 0)
        return -1;
    return rf_cluster_lead_after(cluster, runner, answers, err);
}

int rf_cluster_lead_after(const rf_cluster *cluster, rf_runner *runner, const json_t *answers, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0}; /* a second takeover waits for the first, and then has nothing to do */
    if (rf_bundle_lock(cluster->root, "lead", &lock, err) < 0)
        return -1;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    if (!fresh)
        return -1;
    if (fresh->leader == fresh->self)
        return 0;
    if (!rf_rpc_result(answers, fresh->leader->id))
        return rf_leader_seize(fresh, runner, answers, err);
    /* A running leader resigns by itself, so that no change in progress is lost. */
    const json_int_t epoch = rf_json_integer(fresh->shared, "epoch", 0);
    rf_autojson json_t *expect = json_pack("{s:I}", "epoch", epoch);
    rf_autojson json_t *patch = json_pack("{s:I,s:s}", "epoch", epoch + 1, "leader", fresh->self->id);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return rf_cluster_update(fresh, runner, &update, err);
}

/* A set that has changed its owner since it was read is stale, and is dropped. */
static int edit_files(const struct rf_change *change, rf_error **err)
{
    (void)err;
    const char *set;
    json_t *value;
    if (!json_object_get(change->bundle, "files"))
        json_object_set_new(change->bundle, "files", json_object());
    json_object_foreach(json_object_get(change->args, "files"), set, value)
    {
        const char *owner = rf_files_owner(change->bundle, set), *writer = rf_json_string(value, "writer");
        if (owner && writer && strcmp(owner, writer) == 0)
            json_object_set(json_object_get(change->bundle, "files"), set, value);
    }
    return 0;
}

int rf_cluster_share(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0}; /* an older reading must not overtake a newer one */
    if (rf_bundle_lock(cluster->root, "share", &lock, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(cluster->root, err);
    rf_autojson json_t *files = bundle ? rf_files_changed(cluster->root, bundle, cluster->self->id, err) : NULL;
    if (!files)
        return -1;
    /* Any request makes the leader notice that a new member answers. */
    if (!json_object_size(files) && !rf_bundle_entry(bundle, "joining", cluster->self->id))
        return 0;
    rf_autojson json_t *args = json_pack("{s:O,s:b}", "files", files, "minority", true);
    return rf_leader_submit(cluster, runner, "share", edit_files, args, err);
}

char *rf_cluster_secret(const rf_cluster *cluster, const char *purpose, rf_error **err)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(cluster->root, err);
    const char *seed = json_string_value(rf_bundle_entry(bundle, "secrets", "seed"));
    if (bundle && !seed)
        rf_fail(err, RF_FAILED, "the cluster's bundle has no secret seed");
    if (!seed)
        return NULL;
    rf_autosecret char *input = rf_format("%s\n%s", purpose, seed);
    char *secret = rf_alloc(RF_SHA256_HEX);
    rf_sha256(input, strlen(input), secret);
    return secret;
}

int rf_verb_version(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)err;
    *ret_result = rf_bundle_version(request->cluster->shared);
    json_object_set_new(*ret_result, "level", json_integer(RF_CLUSTER_LEVEL));
    return 0;
}

int rf_verb_fetch(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    *ret_result = rf_cluster_bundle_read(request->cluster->root, err);
    return *ret_result ? 0 : -1;
}

int rf_verb_store(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    const rf_cluster *cluster = request->cluster;
    const int stored = rf_bundle_store(cluster->root, request->runner, cluster->self->id, request->args, err);
    if (stored == 0)
        return rf_fail(err, RF_FAILED, "a newer bundle is already stored");
    return stored < 0 ? -1 : 0;
}

int rf_verb_update(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return rf_leader_commit(request, edit_patch, ret_result, err);
}

int rf_verb_share(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return rf_leader_commit(request, edit_files, ret_result, err);
}
