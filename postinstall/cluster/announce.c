/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/announce.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/alert_secrets.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/update.h"

struct news {
    const rf_cluster *cluster;
    const rf_profile *profile;
    const json_t *bundle, *answers;
    json_t *patch, *expect;
};

static void merge(json_t *target, json_t *part)
{
    json_object_update_recursive(target, part);
    json_decref(part);
}

static void set_member(const struct news *news, const struct rf_cluster_member *member, const char *key, json_t *value)
{
    rf_autojson json_t *wanted = json_pack("{s:o}", key, value);
    rf_autofree char *differs = rf_bundle_mismatch(rf_bundle_entry(news->bundle, "members", member->id), wanted);
    if (!differs)
        return;
    merge(news->patch, json_pack("{s:{s:O}}", "members", member->id, wanted));
    merge(news->expect, json_pack("{s:{s:{s:i}}}", "members", member->id, "generation", (int)member->generation));
}

/* A member that was rolled back to level 0 records nothing itself, so its peers do it. */
static void add_members(const struct news *news)
{
    const rf_cluster *cluster = news->cluster;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const json_t *version = rf_rpc_result(news->answers, member->id);
        const json_int_t level = member == cluster->self ? RF_CLUSTER_LEVEL : rf_json_integer(version, "level", 0);
        if ((member == cluster->self || version) && level != member->level)
            set_member(news, member, "level", json_integer(level));
    }
    rf_autofree char *repository = rf_cluster_repository_tag(news->profile);
    set_member(news, cluster->self, "repository", repository ? json_string(repository) : json_null());
    rf_autofree char *path = rf_format("%s" RF_BACKUP_EXPORTED, cluster->root), *exported = rf_read_line(path);
    if (exported)
        set_member(news, cluster->self, "exported", json_string(exported));
}

/* Waiting for all members lets the leader's sections win, in whichever order the nodes are upgraded. */
static void add_sections(const struct news *news)
{
    const bool leader = news->cluster->leader == news->cluster->self;
    rf_autojson json_t *offered = rf_sections_offered(news->profile->text, news->bundle, leader);
    const char *name;
    json_t *text;
    if (!rf_cluster_all_support(news->cluster, RF_CLUSTER_LEVEL_1))
        return;
    json_object_foreach(offered, name, text)
    {
        merge(news->patch, json_pack("{s:{s:O}}", "sections", name, text));
        merge(news->expect, json_pack("{s:{s:O?}}", "sections", name, rf_bundle_entry(news->bundle, "sections", name)));
    }
}

static void add_alert_secrets(const struct news *news)
{
    rf_autojson json_t *offered = rf_alert_secrets_offered(news->cluster->root, news->profile, news->bundle);
    const char *channel;
    json_t *entry;
    json_object_foreach(offered, channel, entry)
    {
        merge(news->patch, json_pack("{s:{s:{s:O}}}", "secrets", "alerts", channel, entry));
        merge(news->expect, json_pack("{s:{s:{s:n}}}", "secrets", "alerts", channel));
    }
}

/* Each part depends on the result of the one before. */
static void (*const parts[])(const struct news *) = {add_members, add_sections, add_alert_secrets};

static int announce(const char *root, rf_runner *runner, const rf_profile *profile, const json_t *answers, size_t part,
                    rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
    rf_autojson json_t *bundle = cluster ? rf_cluster_bundle_read(root, err) : NULL;
    rf_autojson json_t *patch = json_object(), *expect = json_object();
    if (!bundle)
        return -1;
    if (cluster->leader != cluster->self && !rf_rpc_result(answers, cluster->leader->id))
        return 0;
    parts[part](&(struct news){cluster, profile, bundle, answers, patch, expect});
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return json_object_size(patch) ? rf_cluster_update(cluster, runner, &update, err) : 0;
}

int rf_cluster_announce(const char *root, rf_runner *runner, const json_t *answers, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_PROFILE, root);
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_profile_load(path, &profile, &ignored, err) < 0)
        return -1;
    for (size_t part = 0; profile && part < RF_COUNT(parts); part++) /* an invalid profile must not spread */
        if (announce(root, runner, profile, answers, part, err) < 0)
            return rf_wrap(err, "cannot record this node's release and settings in the cluster");
    return 0;
}
