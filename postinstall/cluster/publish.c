/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/publish.h"

#include "base/core/digest.h"
#include "base/core/memory.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/recovery.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/secrets/ca.h"
#include "profiles/shared.h"

#include <string.h>

static void merge(json_t *target, json_t *part)
{
    json_object_update_recursive(target, part);
    json_decref(part);
}

static void add_nodes(const rf_node_model *model, json_t *patch)
{
    const char *id;
    json_t *endpoint;
    json_object_foreach(json_object_get(model->cluster->shared, "nodes"), id, endpoint)
    {
        merge(patch, json_pack("{s:{s:n}}", "nodes", id));
    }
    for (size_t i = 0; i < model->profile->cluster.nodes_count; i++) {
        const struct rf_cluster_node *node = &model->profile->cluster.nodes[i];
        merge(patch, json_pack("{s:{s:s}}", "nodes", node->id, node->endpoint));
        if (rf_cluster_member(model->cluster, node->id))
            merge(patch, json_pack("{s:{s:{s:s}}}", "members", node->id, "endpoint", node->endpoint));
    }
}

/* A guest that leaves the profile keeps its entry, like its disk, unless its host never joined to create it. */
static void add_guests(const rf_node_model *model, json_t *patch)
{
    const char *name;
    json_t *entry;
    json_object_foreach(json_object_get(model->cluster->shared, "guests"), name, entry)
    {
        if (!rf_node_guest_named(model, name) && !rf_cluster_member(model->cluster, rf_guest_entry_of(entry).host))
            merge(patch, json_pack("{s:{s:n}}", "guests", name));
    }
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_autojson json_t *wanted = json_pack("{s:s,s:s}", "node", guest->host, "address", guest->address);
        rf_autofree char *differs = rf_bundle_mismatch(rf_cluster_guest(model->cluster, guest->asked->name), wanted);
        if (differs)
            merge(patch, json_pack("{s:{s:O}}", "guests", guest->asked->name, wanted));
    }
}

json_t *rf_publish_patch(const rf_node_model *model)
{
    char digest[RF_SHA256_HEX];
    rf_autosecret char *shared = rf_shared_extract(model->profile->text);
    const char *published = rf_json_string(model->cluster->shared, "profile_digest");
    json_t *patch = json_object();
    rf_sha256(shared, strlen(shared), digest);
    if (!published || strcmp(published, digest) != 0) {
        merge(patch, json_pack("{s:s,s:s}", "profile", shared, "profile_digest", digest));
        add_nodes(model, patch);
    }
    add_guests(model, patch);
    return patch;
}

/* What the patch was derived from: the former profile, who is a member, and where the patched guests were. */
static json_t *premises(const rf_node_model *model, const json_t *patch)
{
    const rf_cluster *cluster = model->cluster;
    json_t *expect = json_pack("{s:s?}", "profile_digest", rf_json_string(cluster->shared, "profile_digest")), *value;
    const char *key;
    json_object_foreach(json_object_get(cluster->shared, "nodes"), key, value)
    {
        merge(expect, json_pack("{s:{s:{s:O?}}}", "members", key, "index",
                                json_object_get(rf_bundle_entry(cluster->shared, "members", key), "index")));
    }
    json_object_foreach(json_object_get(patch, "guests"), key, value)
    {
        merge(expect, json_pack("{s:{s:{s:s?}}}", "guests", key, "node", rf_cluster_placement(cluster, key)));
    }
    return expect;
}

json_t *rf_publish_changes(const rf_node_model *model)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(model->root, NULL);
    rf_autojson json_t *sections = rf_sections_changed(model->root, model->profile->text, bundle);
    json_t *patch = rf_publish_patch(model);
    if (json_object_size(sections))
        json_object_set(patch, "sections", sections);
    return patch;
}

int rf_cluster_publish(const rf_node_model *model, rf_runner *runner, const json_t *patch, rf_error **err)
{
    rf_autojson json_t *expect = premises(model, patch);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect};
    if (rf_cluster_update(model->cluster, runner, &update, err) < 0)
        return rf_wrap(err, "cannot publish the profile's shared sections");
    return 0;
}

/* A founder that is reinstalled without a ticket would found a second cluster and create its guests again, empty. */
static int check_first(const rf_node_model *model, rf_runner *runner, rf_error **err)
{
    rf_autofree char *port = rf_format("%d", RF_CLUSTER_SSH_PORT);
    const char *argv[8 + RF_CLUSTER_NODES_MAX] = {"ssh-keyscan", "-T", "5", "-t", "ed25519", "-p", port};
    const size_t options = 7;
    size_t count = options;
    for (size_t i = 0; i < model->profile->cluster.nodes_count; i++)
        if (strcmp(model->profile->cluster.nodes[i].id, model->cluster->self->id) != 0)
            argv[count++] = model->profile->cluster.nodes[i].endpoint;
    rf_autoresult struct rf_result result = {0};
    if (count == options)
        return 0;
    if (rf_run_status(runner, &(struct rf_command){.argv = argv}, &result, err) < 0)
        return -1;
    const char *key = strstr(result.out, " " RF_SSH_KEY_TYPE " ");
    if (!key)
        return 0;
    const char *line = memrchr(result.out, '\n', (size_t)(key - result.out)), *host = line ? line + 1 : result.out;
    return rf_fail(err, RF_BAD_MACHINE,
                   "%.*s already belongs to a cluster; if this node was rebuilt, run `richtfest cluster ticket %s "
                   "--replace` there, then `richtfest cluster join FILE` here",
                   (int)(key - host), host, model->cluster->self->id);
}

/* Made now even without guests: later, each member would make its own. */
static int ensure_ca(const rf_node_model *model, rf_runner *runner, rf_error **err)
{
    struct rf_step_env env = {.runner = runner};
    return rf_step_ca.probe(&env, model, NULL) == RF_PROBE_DONE ? 0 : rf_step_ca.apply(&env, model, err);
}

static json_t *first_bundle(const rf_node_model *model, json_t *keys)
{
    const char *self = model->cluster->self->id, *name;
    rf_autosecret char *seed = rf_key_seed_new();
    json_t *bundle = json_pack("{s:i,s:s,s:i,s:i,s:s,s:s,s:b,s:{s:O},s:{},s:{},s:{s:s}}", "format", RF_CLUSTER_FORMAT,
                               "id", model->cluster->id, "epoch", 1, "serial", 1, "leader", self, "subnet",
                               model->profile->cluster.subnet, "encrypted", rf_cluster_encrypted(model->root),
                               "members", self, keys, "guests", "settings", "secrets", "seed", seed);
    merge(keys, json_pack("{s:i,s:i,s:i}", "index", 1, "generation", 1, "level", RF_CLUSTER_LEVEL));
    merge(bundle, json_pack("{s:{s:s}}", "settings", RF_CLUSTER_GUEST_DOMAIN, model->profile->node.hostname));
    rf_autojson json_t *existing = rf_guest_addresses(model->root), *patch = rf_publish_patch(model);
    json_t *address;
    json_object_foreach(existing, name, address) /* also those that are only kept */
    {
        merge(bundle, json_pack("{s:{s:{s:s,s:O}}}", "guests", name, "node", self, "address", address));
    }
    rf_recovery_extend(model->root, bundle);
    rf_bundle_patch(bundle, patch);
    json_object_set_new(bundle, "sections", rf_sections_offered(model->profile->text, NULL, true));
    return bundle;
}

int rf_cluster_found(const rf_node_model *model, rf_runner *runner, rf_error **err)
{
    const char *root = model->root, *self = model->cluster->self->id;
    rf_autolock struct rf_lock lock = {0};
    if (rf_bundle_lock(root, "join", &lock, err) < 0 || check_first(model, runner, err) < 0 ||
        ensure_ca(model, runner, err) < 0)
        return rf_wrap(err, "cannot found cluster %s", model->cluster->id);
    rf_autojson json_t *keys = rf_recovery_keys(root, NULL, err);
    rf_autojson json_t *bundle = keys ? first_bundle(model, keys) : NULL;
    json_t *files = bundle ? rf_files_changed(root, bundle, self, err) : NULL;
    if (!files)
        return -1;
    json_object_set_new(bundle, "files", files);
    if (rf_bundle_store(root, runner, self, bundle, err) < 0 || rf_cluster_confirm(root, err) < 0 ||
        rf_recovery_finish(root, err) < 0)
        return -1;
    return rf_cluster_listen(root, runner, err);
}
