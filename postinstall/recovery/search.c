/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/recovery/search.h"

#include "base/core/memory.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/series.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/recovery/local.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/restore/missed.h"
#include "postinstall/storage/pool.h"

enum { LIST_SECONDS = 120, CHECK_SECONDS = 3600 };

static void add_silent(json_t *found, const char *kind, const char *place, const char *reason)
{
    if (!rf_data_silent(found, kind, place))
        json_array_append_new(json_object_get(found, "silent"), json_pack("{s:s,s:s,s:s}", "kind", kind, "place", place,
                                                                          "reason", reason ?: "no answer"));
}

static void add_failure(json_t *found, const char *kind, const char *place, const rf_error *error)
{
    rf_autofree char *reason = rf_error_text(error);
    add_silent(found, kind, place, reason);
}

const json_t *rf_data_silent(const json_t *found, const char *kind, const char *place)
{
    const json_t *silent = json_object_get(found, "silent");
    for (size_t i = 0; i < json_array_size(silent); i++) {
        const json_t *entry = json_array_get(silent, i);
        if (rf_json_is(entry, "kind", kind) && (!place || rf_json_is(entry, "place", place)))
            return entry;
    }
    return NULL;
}

/* Takes the candidate over, which may be NULL. An id that has a `node` is unique in the cluster. */
static void add(json_t *found, json_t *candidate, const char *node)
{
    if (node)
        json_object_update_new(candidate,
                               json_pack("{s:s++,s:s}", "id", rf_json_field(candidate, "id"), "@", node, "node", node));
    if (candidate)
        rf_candidates_add(json_object_get(found, "candidates"), candidate);
}

static void search_pools(json_t *found, const struct rf_node_guest *guest, rf_runner *checker)
{
    const rf_profile *profile = guest->node->profile;
    rf_autojson json_t *sets = rf_data_sets(guest, checker, true);
    add(found, rf_data_present(guest, checker), NULL);
    for (size_t i = 0; i < json_array_size(sets); i++)
        add(found, json_incref(json_array_get(sets, i)), NULL);
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        rf_autoerror rf_error *why = NULL;
        if (rf_pool_require(guest->node->root, profile->storage.pools[i].name, &why) < 0)
            add_failure(found, "pool", profile->storage.pools[i].name, why);
    }
}

/* Every member sees the kept disks in a shared pool. */
static bool found_in_shared_pool(const json_t *found, const struct rf_node_guest *guest, const json_t *set)
{
    const json_t *own = rf_json_find(json_object_get(found, "candidates"), "id", rf_json_field(set, "id"));
    rf_autofree char *name = rf_candidate_disk(set, 0) ? rf_pool_of_path(rf_candidate_disk(set, 0)) : NULL;
    const struct rf_pool *pool = name ? rf_profile_pool(guest->node->profile, name) : NULL;
    return pool && pool->shared && json_equal(json_object_get(own, "disks"), json_object_get(set, "disks"));
}

/* An earlier release answers with only the names and times of its kept images, and cannot be told to recover. */
static void add_sets_of(json_t *found, const struct rf_node_guest *guest, const char *node, const json_t *answer)
{
    rf_autojson json_t *sets =
        json_incref(json_object_get(answer, "sets")) ?: rf_data_kept(guest, json_object_get(answer, "times"), false);
    for (size_t i = 0; i < json_array_size(sets); i++) {
        json_t *set = json_array_get(sets, i);
        if (!json_object_get(answer, "sets"))
            json_object_set_new(set, "old_release", json_true());
        if (!found_in_shared_pool(found, guest, set))
            add(found, json_incref(set), node);
    }
}

static json_t *copy_candidate(const json_t *point, bool old_release)
{
    json_t *copy = rf_candidate_new(RF_DATA_COPY, "copy", rf_version_of(point).time);
    for (const char *const *key = RF_ARGV("lineage", "epoch", "term"); *key; key++)
        json_object_set(copy, *key, json_object_get(point, *key));
    if (old_release)
        json_object_set_new(copy, "old_release", json_true());
    if (json_object_get(point, "changed"))
        rf_candidate_mark(copy, RF_DATA_DOUBTFUL, "it was modified after its transfer");
    if (json_object_get(point, "damaged"))
        rf_candidate_mark(copy, RF_DATA_DAMAGED, "an image is missing or has errors");
    return copy;
}

static void search_members(json_t *found, const struct rf_node_guest *guest, rf_runner *runner,
                           const struct rf_search *search)
{
    const rf_cluster *cluster = guest->node->cluster;
    const bool checked = search->places & RF_SEARCH_CHECKED;
    rf_autojson json_t *args = json_pack("{s:s,s:b}", "guest", guest->asked->name, "check", checked);
    const struct rf_rpc_call call = {RF_COPY_KEPT_VERB, args, checked ? CHECK_SECONDS : LIST_SECONDS};
    rf_autojson json_t *answers = search->answers ? rf_rpc_reachable(cluster, runner, search->answers, &call)
                                                  : rf_rpc_all(cluster, runner, &call);
    rf_autojson json_t *copies = rf_copies_locate(guest, runner, answers);
    const char *node;
    json_t *value;
    json_object_foreach(answers, node, value)
    {
        if (rf_rpc_result(answers, node))
            add_sets_of(found, guest, node, rf_rpc_result(answers, node));
        else
            add_silent(found, "node", node, rf_json_string(value, "error"));
    }
    json_object_foreach(copies, node, value)
    {
        const json_t *answer = rf_rpc_result(answers, node);
        if (json_is_null(value))
            add_silent(found, "node", node, "it cannot read its copies");
        else
            add(found, copy_candidate(value, answer && !json_object_get(answer, "sets")), node);
    }
}

static json_t *backup_candidate(const struct rf_series *series, const json_t *snapshots, const json_t *snapshot,
                                enum rf_data_kind kind)
{
    rf_autofree char *id = rf_format("%.8s", rf_json_string(snapshot, "id"));
    json_t *backup = rf_candidate_new(kind, id, rf_version_of(snapshot).time);
    for (const char *const *key = RF_ARGV("lineage", "epoch", "term", "pools", "size"); *key; key++)
        json_object_set(backup, *key, json_object_get(snapshot, *key));
    json_object_set(backup, "snapshot", json_object_get(snapshot, "id"));
    if (rf_series_owns(series, snapshot) && *series->lineage.id) /* also one from before lineages */
        json_object_set_new(backup, "lineage", json_string(series->lineage.id));
    if (rf_series_foreign(series, snapshot))
        rf_candidate_mark(backup, RF_DATA_DOUBTFUL, "a node outside this cluster wrote it");
    if (rf_snapshot_future(snapshot))
        rf_candidate_mark(backup, RF_DATA_GIVEN_UP, "it is dated in the future");
    if (rf_series_abandoned(series, snapshots, snapshot))
        rf_candidate_mark(backup, RF_DATA_GIVEN_UP, "the former host wrote it after a failover");
    return backup;
}

/* The off-site copy adds only what the `first` repository lacks. */
static void add_backups(json_t *found, const struct rf_series *series, const json_t *snapshots, const json_t *first)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        const bool offsite = snapshots != first;
        if (rf_series_names(series, snapshot) &&
            !(offsite && rf_snapshot_find(first, rf_json_string(snapshot, "original"))))
            add(found, backup_candidate(series, snapshots, snapshot, offsite ? RF_DATA_OFFSITE : RF_DATA_BACKUP), NULL);
    }
}

/* By what earlier restores have found. The administrator can still choose such a backup. */
static void mark_backups(json_t *found, const struct rf_node_guest *guest)
{
    const json_t *candidates = json_object_get(found, "candidates");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        json_t *backup = json_array_get(candidates, i);
        if (rf_candidate_is_backup(backup) && rf_missed_unreadable(guest, rf_json_field(backup, "snapshot")))
            rf_candidate_mark(backup, RF_DATA_DOUBTFUL, "a restore could not read it");
        if (rf_candidate_is_backup(backup) && rf_missed_passed_over(guest, rf_json_field(backup, "snapshot")))
            rf_candidate_mark(backup, RF_DATA_GIVEN_UP, "an older backup was restored instead");
    }
}

static void add_missed(json_t *found, const struct rf_backup *backup, const struct rf_node_guest *guest,
                       const struct rf_series *series)
{
    const json_t *newest = rf_series_newest(series, backup->snapshots, 0);
    rf_autoerror rf_error *why = NULL;
    if (newest && (rf_missed_refuse_unlisted(backup, guest, NULL, newest, &why) < 0 ||
                   rf_missed_refuse_later(backup, guest, newest, &why) < 0))
        add_failure(found, "backup", "repository", why);
}

/* Of the two repositories' choices, the newer one. */
static int select_backup(json_t *found, const struct rf_series *series, const json_t *first, const json_t *copied,
                         const char *at, rf_error **err)
{
    const json_t *second = rf_series_choose(series, copied, at, NULL);
    const json_t *chosen = rf_series_choose(series, first, at, second ? NULL : err);
    if (second && (!chosen || rf_version_newer(rf_version_of(second), rf_version_of(chosen))))
        chosen = second;
    if (!chosen)
        return -1;
    const char *original = rf_json_string(rf_snapshot_find(first, rf_json_string(chosen, "original")), "id");
    return json_object_set_new(
        found, "selected",
        json_sprintf("%.8s", chosen == second && original ? original : rf_json_string(chosen, "id")));
}

static int search_backups(json_t *found, struct rf_step_env *env, const struct rf_node_guest *guest, const char *at,
                          rf_error **err)
{
    const struct rf_series series = rf_series_of(guest->node, guest);
    const rf_profile *profile = guest->node->profile;
    rf_autobackup struct rf_backup backup = {.env = env, .model = guest->node};
    rf_autoerror rf_error *first_failure = NULL, *second_failure = NULL;
    if (!profile->backup.repository)
        return at ? rf_backup_configured(guest->node, err) : 0;
    if (rf_backup_open(&backup, RF_BACKUP_READ, &first_failure) < 0)
        add_failure(found, "repository", profile->backup.repository, first_failure);
    const bool has_copy = backup.restic && profile->backup.copy.repository;
    rf_autojson json_t *copied = has_copy ? rf_offsite_snapshots(&backup, &second_failure) : NULL;
    if (second_failure)
        add_failure(found, "offsite", profile->backup.copy.repository, second_failure);
    add_backups(found, &series, backup.snapshots, backup.snapshots);
    add_backups(found, &series, copied, backup.snapshots);
    mark_backups(found, guest);
    add_missed(found, &backup, guest, &series);
    if (at && first_failure && !copied)
        return rf_fail_as(err, RF_FAILED, first_failure);
    return at ? select_backup(found, &series, backup.snapshots, copied, at, err) : 0;
}

json_t *rf_data_search(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_search *search,
                       rf_error **err)
{
    const rf_cluster *cluster = guest->node->cluster;
    rf_autojson json_t *found = json_pack("{s:s,s:[],s:[]}", "guest", guest->asked->name, "candidates", "silent");
    if (search->places & RF_SEARCH_POOLS)
        search_pools(found, guest, search->places & RF_SEARCH_CHECKED ? env->runner : NULL);
    if (search->places & RF_SEARCH_MEMBERS && cluster && cluster->state == RF_CLUSTER_MEMBER)
        search_members(found, guest, env->runner, search);
    if (search->places & RF_SEARCH_BACKUPS && search_backups(found, env, guest, search->at, err) < 0)
        return NULL;
    return RF_STEAL(found);
}
