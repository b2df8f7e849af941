/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/cluster_validate.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/run/inputs.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/state.h"
#include "profiles/shared.h"

#include <string.h>

static int check_old_members(const rf_cluster *cluster, const char *shared, rf_error **err)
{
    rf_autofree char *unknown = rf_shared_unknown_to_0_1(shared);
    for (size_t i = 0; unknown && i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member != cluster->self && member->client_key && member->level < RF_CLUSTER_LEVEL_1)
            return rf_fail(err, RF_BAD_PROFILE,
                           "%s runs Richtfest 0.1, which does not know %s; upgrade that node first, or leave that out",
                           member->id, unknown);
    }
    for (size_t i = 0; rf_shared_uses_pools(shared) && i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member != cluster->self && member->client_key && member->level < RF_CLUSTER_LEVEL_2)
            return rf_fail(err, RF_BAD_PROFILE,
                           "%s runs a Richtfest without pools; upgrade that node before you set `pool` or `pools`",
                           member->id);
    }
    return 0;
}

int rf_cluster_validate(const rf_cluster *cluster, rf_runner *runner, const json_t *patch, rf_error **err)
{
    rf_autojson json_t *args = json_pack("{s:O*,s:O*}", "profile", json_object_get(patch, "profile"), "sections",
                                         json_object_get(patch, "sections"));
    if (!json_object_size(args))
        return 0;
    if (check_old_members(cluster, rf_json_string(patch, "profile"), err) < 0)
        return -1;
    rf_autojson json_t *earlier = rf_cluster_answers_load(cluster->root);
    rf_autojson json_t *answers =
        rf_rpc_reachable(cluster, runner, earlier, &(struct rf_rpc_call){.verb = "validate", .args = args});
    for (size_t i = 0; i < cluster->members_count; i++) {
        const char *id = cluster->members[i].id, *problems = rf_json_string(rf_rpc_result(answers, id), "problems");
        if (problems)
            return rf_fail(err, RF_BAD_PROFILE, "%s rejects the profile: %s", id, problems);
    }
    return 0;
}

static bool contains(const rf_problems *problems, const struct rf_problem *problem)
{
    for (size_t i = 0; i < problems->count; i++)
        if (strcmp(problems->items[i].text, problem->text) == 0)
            return true;
    return false;
}

/* A mistake that this node's profile has already must not block the cluster's changes. */
static char *new_problems(const char *current, const char *next)
{
    rf_autoproblems rf_problems before = {0}, after = {0};
    char *text = NULL;
    rf_profile_free(rf_check_profile(RF_STATE_PROFILE, current, strlen(current), &before));
    rf_profile_free(rf_check_profile(RF_STATE_PROFILE, next, strlen(next), &after));
    for (size_t i = 0; i < after.count; i++)
        if (!contains(&before, &after.items[i]))
            rf_append(&text, "%s%s: %s", text ? "\n" : "", after.items[i].key ? after.items[i].key : "profile",
                      after.items[i].text);
    return text;
}

int rf_verb_validate(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_PROFILE, request->cluster->root);
    rf_autosecret char *current = NULL;
    if (rf_read_file(path, RF_PROFILE_MAX, &current, NULL, err) < 0)
        return -1;
    rf_autosecret char *merged = rf_shared_replace(current, rf_json_string(request->args, "profile"));
    rf_autosecret char *next = rf_sections_preview(request->cluster->root, merged ? merged : current,
                                                   json_object_get(request->args, "sections"));
    rf_autofree char *problems = new_problems(current, next);
    *ret_result = json_pack("{s:s*}", "problems", problems);
    return 0;
}
