/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/rollout.h"

#include "base/core/error_prefix.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/fleet/call.h"
#include "installer/fleet/status.h"
#include "profiles/drift.h"

#include <string.h>

#define BEFORE "before"

enum { STAGE = 5, RETRY_SECONDS = 10, ROW_MAX = 4 << 20 };

struct stage {
    const struct rf_fleet_batch *batch;
    struct rf_fleet_task *tasks[STAGE];
    size_t count;
};

static bool unfinished(const struct rf_fleet *fleet, const struct rf_fleet_node *node)
{
    rf_autofree char *path = rf_fleet_state_path(fleet, node->id, BEFORE);
    return rf_exists(path);
}

/* A healthy node shows best what a change breaks. A cluster's leader comes before its members. */
static int rank(const struct rf_fleet *fleet, const struct rf_fleet_node *node)
{
    if (unfinished(fleet, node))
        return 0;
    if (node->cluster && !rf_json_true(node->row, "leader"))
        return 3;
    return rf_fleet_row_is(node->row, "unhealthy") ? 2 : 1;
}

static int by_rank(const void *left, const void *right, void *fleet)
{
    const struct rf_fleet_node *a = left, *b = right;
    return (rank(fleet, a) - rank(fleet, b)) ?: strcmp(a->id, b->id);
}

void rf_rollout_order(struct rf_fleet *fleet)
{
    qsort_r(fleet->nodes, fleet->count, sizeof(*fleet->nodes), by_rank, fleet);
}

static bool is_current(const json_t *row)
{
    return !json_array_size(json_object_get(row, "drift")) && rf_json_true(row, "applied");
}

static void read_profile(struct rf_fleet_task *task)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_profile_load(task->node->file, &task->source, &ignored, NULL);
    rf_autojson json_t *digests = task->source ? rf_drift_digests(task->source) : NULL;
    if (!task->source || !json_equal(digests, task->node->digests))
        rf_fleet_task_fail(task, "%s has just been changed; run the command again", task->node->file);
    else if (task->node->own)
        task->payload = rf_strdup(task->source->text);
}

void rf_rollout_profiles(struct rf_fleet_batch *batch, bool all)
{
    for (struct rf_fleet_task *task = batch->tasks; task < batch->tasks + batch->fleet->count; task++) {
        const struct rf_fleet_node *node = task->node;
        if (task->state != RF_TASK_UNTOUCHED)
            continue;
        const bool current =
            node->own ? !all && is_current(node->row) : !json_array_size(json_object_get(node->row, "drift"));
        if (current && !unfinished(batch->fleet, node))
            task->state = RF_TASK_UNCHANGED;
        else
            read_profile(task);
    }
}

/* A member without a request gets the profile from its cluster. */
static char *await_health(const struct rf_fleet_batch *batch, struct rf_fleet_task *task, const json_t *before)
{
    const double deadline = rf_now() + batch->patience;
    for (bool told = false;; told = true, sleep(RETRY_SECONDS)) {
        rf_fleet_ask(batch->fleet, task->node);
        const char *problem = rf_fleet_row_worse(before, task->node->row);
        if (!problem && !task->request.action && json_array_size(json_object_get(task->node->row, "drift")))
            problem = "it has not received the profile from its cluster";
        rf_autofree char *closed = problem ? NULL : rf_fleet_unreachable(batch->fleet, task->node);
        problem = problem ?: closed;
        if (!problem)
            rf_fleet_row_warn(before, task->node->row);
        if (!problem || rf_now() + RETRY_SECONDS > deadline)
            return rf_strdup(problem);
        if (!told)
            fprintf(stderr, "%s: waiting up to %u s: %s\n", task->node->id, batch->patience, problem);
    }
}

static bool is_as_before(const struct rf_fleet *fleet, struct rf_fleet_node *node, const json_t *before)
{
    rf_fleet_ask(fleet, node);
    return !rf_fleet_row_worse(before, node->row) &&
           json_equal(json_object_get(before, "profile_sha256"), json_object_get(node->row, "profile_sha256"));
}

static void change(void *data, size_t index)
{
    const struct stage *stage = data;
    const struct rf_fleet_batch *batch = stage->batch;
    struct rf_fleet_task *task = stage->tasks[index];
    rf_autofree char *path = rf_fleet_state_path(batch->fleet, task->node->id, BEFORE);
    const bool resumed = rf_exists(path);
    rf_autojson json_t *before = rf_json_load(path, ROW_MAX, NULL) ?: json_incref(task->node->row);
    if (rf_fleet_state_save(batch->fleet, task->node->id, BEFORE, before, NULL) < 0) {
        rf_fleet_task_fail(task, "cannot write %s", path);
        return;
    }
    if (task->request.action && !rf_fleet_task_send(batch, task)) {
        const bool overtaken = !resumed && strstr(task->failure, RF_PROFILE_CHANGED);
        if (task->refused && (overtaken || is_as_before(batch->fleet, task->node, before)))
            rf_remove_file(path, NULL);
        return;
    }
    rf_autofree char *problem = await_health(batch, task, before);
    if (problem) {
        rf_fleet_task_fail(task, "it is worse than before: %s (to accept that, delete %s)", problem, path);
        return;
    }
    task->state = RF_TASK_DONE;
    rf_remove_file(path, NULL);
}

static bool must_wait(const struct stage *stage, const struct rf_fleet_task *task)
{
    const struct rf_fleet_task *tasks = stage->batch->tasks;
    for (size_t i = 0; i < stage->count; i++)
        if (rf_fleet_same_cluster(task->node, stage->tasks[i]->node))
            return true;
    for (size_t i = 0; !task->request.action && i < stage->batch->fleet->count; i++)
        if (tasks[i].request.action && tasks[i].state == RF_TASK_UNTOUCHED &&
            rf_fleet_same_cluster(task->node, tasks[i].node))
            return true;
    return false;
}

/* Nodes that an earlier run left unfinished pass one by one, before any other is touched. */
static struct stage next_stage(const struct rf_fleet_batch *batch, size_t size)
{
    struct stage stage = {.batch = batch};
    for (size_t i = 0; i < batch->fleet->count && stage.count < size; i++) {
        struct rf_fleet_task *task = &batch->tasks[i];
        if (task->state != RF_TASK_UNTOUCHED || must_wait(&stage, task))
            continue;
        stage.tasks[stage.count++] = task;
        if (unfinished(batch->fleet, task->node))
            break;
    }
    return stage;
}

/* The last change may be what has made it unreachable. */
static int refuse_lost(const struct rf_fleet_batch *batch, rf_error **err)
{
    for (size_t i = 0; i < batch->fleet->count; i++) {
        const struct rf_fleet_task *task = &batch->tasks[i];
        rf_autofree char *path = rf_fleet_state_path(batch->fleet, task->node->id, BEFORE);
        if (task->state == RF_TASK_FAILED && rf_exists(path))
            return rf_fail(
                err, RF_FAILED,
                "%s has not passed its last change (%s); repair it, leave it out with --except, or delete %s",
                task->node->id, task->failure, path);
    }
    return 0;
}

int rf_rollout(struct rf_fleet_batch *batch, const char *action, rf_error **err)
{
    if (refuse_lost(batch, err) < 0 || rf_fleet_batch_sign(batch, action, err) < 0)
        return -1;
    batch->changes = true;
    for (struct stage stage = next_stage(batch, 1); stage.count; stage = next_stage(batch, STAGE)) {
        rf_fleet_parallel(batch->fleet, stage.count, change, &stage);
        for (size_t i = 0; i < stage.count; i++)
            if (stage.tasks[i]->state == RF_TASK_FAILED)
                return 0;
    }
    return 0;
}
