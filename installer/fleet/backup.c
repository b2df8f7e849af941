/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/backup.h"

#include "base/core/memory.h"
#include "installer/fleet/call.h"
#include "installer/fleet/status.h"
#include "postinstall/backup/schedule.h"

#include <fnmatch.h>
#include <string.h>

/* The keys that match and differ from the node's file, or NULL. The caller frees the list. */
static char *drift_in(const json_t *row, const char *pattern)
{
    const json_t *drift = json_object_get(row, "drift");
    char *keys = NULL;
    for (size_t i = 0; i < json_array_size(drift); i++) {
        const char *key = json_string_value(json_array_get(drift, i));
        if (key && fnmatch(pattern, key, 0) == 0)
            rf_append(&keys, "%s%s", keys ? ", " : "", key);
    }
    return keys;
}

static void skip(struct rf_fleet_task *task, const char *reason)
{
    rf_fleet_task_fail(task, "%s", reason);
    task->state = RF_TASK_SKIPPED;
}

static void select_one(struct rf_fleet_task *task, const char *directory)
{
    const struct rf_fleet_node *node = task->node;
    const bool read_only = rf_json_true(node->row, "backup_read_only");
    const bool wanted = json_object_get(node->digests, "backup.repository");
    rf_autofree char *drift = drift_in(node->row, read_only ? "backup.read_only" : "backup*");
    if (rf_json_true(node->row, "backs_up") && !read_only)
        return;
    if (wanted && drift)
        rf_fleet_task_fail(task, "%s your profile; run 'richtfest fleet apply %s' first",
                           read_only ? "its `backup.read_only` differs from" : "it lacks the `backup` section of",
                           directory);
    else if (read_only)
        skip(task, "it makes no backups, because `backup.read_only` is set");
    else if (!wanted)
        skip(task, "it has no backups, because its stored profile has no `backup` section");
    else if (!task->failure)
        rf_fleet_task_fail(task, "it has no backups, because a cluster does not share a repository at a local path; "
                                 "give it a profile of its own with a `backup` section");
}

void rf_fleet_backup_select(const struct rf_fleet_batch *batch)
{
    for (struct rf_fleet_task *task = batch->tasks; task < batch->tasks + batch->fleet->count; task++)
        if (!task->node->problem && !rf_fleet_row_is(task->node->row, "failed"))
            select_one(task, batch->fleet->directory);
}

/* `backup run` only warns of such guests, and exits with 0. */
static void check_coverage(struct rf_fleet_task *task)
{
    const char *found = strstr(task->output, RF_BACKUP_UNCOVERED), *name = found;
    if (!found)
        return;
    while (name > task->output && !strchr(" \n", name[-1]))
        name--;
    rf_fleet_task_fail(task, "%.*s" RF_BACKUP_UNCOVERED "%s", (int)(found - name), name,
                       strstr(found + 1, RF_BACKUP_UNCOVERED) ? "; the output names further guests" : "");
}

static void review_one(void *data, size_t index)
{
    const struct rf_fleet_batch *batch = data;
    struct rf_fleet_task *task = &batch->tasks[index];
    if (task->state == RF_TASK_DONE)
        check_coverage(task);
    if (task->request.action)
        rf_fleet_ask(batch->fleet, task->node);
}

static bool share_repository(const struct rf_fleet_node *a, const struct rf_fleet_node *b)
{
    return a == b ||
           (rf_fleet_same_cluster(a, b) && !rf_fleet_has_own_repository(a) && !rf_fleet_has_own_repository(b));
}

/* Only the member that has checked a shared repository knows of its damage. */
static void check_damage(const struct rf_fleet *fleet, struct rf_fleet_task *task)
{
    for (size_t i = 0; task->state == RF_TASK_DONE && i < fleet->count; i++) {
        const struct rf_fleet_node *node = &fleet->nodes[i];
        const char *damage = rf_fleet_row_alert(node->row, "backup-repository/damaged");
        if (damage && share_repository(node, task->node))
            rf_fleet_task_fail(task, "%s reports: %s", node->id, damage);
    }
}

static json_t *warnings_of(const json_t *row)
{
    if (rf_fleet_row_is(row, "failed"))
        return json_pack("[s+]", "its backup alerts are unknown: ", rf_fleet_row_problem(row));
    const json_t *problems = json_object_get(row, "problems");
    rf_autofree char *drift = drift_in(row, "backup*");
    json_t *texts = json_array();
    if (drift)
        json_array_append_new(texts,
                              json_sprintf("it has used its stored settings, which differ from yours in %s", drift));
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (fnmatch("backup*", rf_json_string(json_array_get(problems, i), "key") ?: "", 0) == 0)
            json_array_append(texts, json_object_get(json_array_get(problems, i), "message"));
    return texts;
}

json_t *rf_fleet_backup_review(struct rf_fleet_batch *batch)
{
    json_t *details = json_object();
    rf_fleet_parallel(batch->fleet, batch->fleet->count, review_one, batch);
    for (struct rf_fleet_task *task = batch->tasks; task < batch->tasks + batch->fleet->count; task++) {
        check_damage(batch->fleet, task);
        json_t *texts = task->request.action ? warnings_of(task->node->row) : json_array();
        for (size_t i = 0; i < json_array_size(texts); i++)
            fprintf(stderr, "richtfest: warning: %s: %s\n", task->node->id,
                    json_string_value(json_array_get(texts, i)));
        json_object_set_new(details, task->node->id, json_pack("{s:o}", "warnings", texts));
    }
    return details;
}
