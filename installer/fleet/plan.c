/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/plan.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/engine/changes.h"
#include "installer/engine/review.h"
#include "installer/fleet/exposure.h"
#include "profiles/diff.h"
#include "profiles/drift.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

enum { LINES_MAX = 5000 };

rf_node *rf_fleet_pulled(const struct rf_fleet_task *task)
{
    rf_autoproblems rf_problems ignored = {0};
    const size_t size = task->output && !task->failure ? strlen(task->output) : 0;
    rf_autonode rf_node *root =
        size && size <= RF_PROFILE_MAX + 1 ? rf_yaml_read("", task->output, size, &ignored) : NULL;
    return root && root->kind == RF_NODE_MAP ? RF_STEAL(root) : NULL;
}

/* Other keys differ too on a cluster's member, but stay as they are. */
static bool drifts(const json_t *drift, const char *key)
{
    for (size_t i = 0; i < json_array_size(drift); i++) {
        const char *section = json_string_value(json_array_get(drift, i)) ?: "";
        if (rf_starts_with(key, section) && strchr(".[", key[strlen(section)]))
            return true;
    }
    return false;
}

/* Null if the stored profile is unreadable. */
static json_t *changes_of(const struct rf_fleet_task *task)
{
    rf_autonode rf_node *stored = rf_fleet_pulled(task);
    if (!stored)
        return json_null();
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *before = rf_profile_glean("", task->output, strlen(task->output), &ignored);
    rf_autojson json_t *all =
        before ? rf_changes(before, task->source, NULL) : rf_profile_diff(stored, task->source->document);
    json_t *changes = json_array();
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!task->node->cluster ||
            drifts(json_object_get(task->node->row, "drift"), rf_json_string(json_array_get(all, i), "key")))
            json_array_append(changes, json_array_get(all, i));
    return changes;
}

/* The steps stand between the changes, which older nodes do not print, and the profile's summary. */
char *rf_fleet_plan_steps(const struct rf_fleet_task *task)
{
    const char *output = task->output ?: "It gets the profile from its cluster.";
    const char *after = rf_starts_with(output, RF_REVIEW_HEADING) ? strstr(output, "\n\n") : NULL;
    char *steps = rf_printable_lines(rf_strdup(after ? after + 2 : output));
    char *end = strstr(steps, "\n\nGuest ") ?: strstr(steps, "\n\nBackups: ");
    if (end)
        *end = '\0';
    end = strchr(steps, '\n');
    for (int lines = 1; end && lines < LINES_MAX; lines++)
        end = strchr(end + 1, '\n');
    if (end && end[1]) {
        *end = '\0';
        rf_append(&steps, "\n(the rest of this plan is not shown)");
    }
    return steps;
}

static bool shares(const struct rf_fleet_node *node, const char *key)
{
    return rf_drift_is_shared(key) && !(node->local_backup && rf_starts_with(key, "backup."));
}

/* Otherwise each run would undo the previous one. */
static void check_peer(struct rf_fleet_task *task, const struct rf_fleet_node *peer)
{
    const struct rf_fleet_node *node = task->node;
    const json_t *drift = json_object_get(node->row, "drift");
    const struct rf_drift_member own = {node->digests, node->stored},
                                 other = {peer->digests, peer->stored ?: node->stored};
    for (size_t i = 0; !task->failure && i < json_array_size(drift); i++) {
        const char *key = json_string_value(json_array_get(drift, i)) ?: "";
        if (shares(node, key) && shares(peer, key) && rf_drift_contested(key, own, other))
            rf_fleet_task_fail(
                task, "%s and %s disagree on %s, which their cluster shares; put it in a file that both include",
                node->file, peer->file, key);
    }
}

static void check_clusters(const struct rf_fleet_batch *batch)
{
    for (struct rf_fleet_task *task = batch->tasks; task < batch->tasks + batch->fleet->count; task++) {
        json_t *peers = task->payload ? task->node->peers : NULL;
        for (void *at = json_object_iter(peers); at; at = json_object_iter_next(peers, at)) {
            const struct rf_fleet_node *peer = rf_fleet_find(batch->fleet, json_object_iter_key(at));
            if (peer && peer->own)
                check_peer(task, peer);
        }
    }
}

void rf_fleet_print_peers(const struct rf_fleet_node *node, FILE *out)
{
    fputs("Shared settings also reach the other members, selected or not:", out);
    for (void *at = json_object_iter(node->peers); at; at = json_object_iter_next(node->peers, at))
        fprintf(out, " %s", json_object_iter_key(at));
}

static void show_peers(const struct rf_fleet_node *node, const json_t *drift, FILE *out)
{
    bool shared = false;
    for (size_t i = 0; i < json_array_size(drift); i++)
        shared |= shares(node, json_string_value(json_array_get(drift, i)) ?: "");
    if (!shared || !json_object_size(node->peers))
        return;
    fputs("\n  ", out);
    rf_fleet_print_peers(node, out);
}

static void show_returns(const struct rf_fleet_task *task, const json_t *drift, FILE *out)
{
    for (size_t i = 0; i < task->source->node.admins_count; i++)
        if (rf_fleet_former_admin(task->node, task->source->node.admins[i].name))
            fprintf(out, "\n  WARNING: this brings back %s, who was removed earlier.",
                    task->source->node.admins[i].name);
    for (size_t i = 0; drifts(drift, "node.admins") && i < json_array_size(task->node->keys); i++) {
        const json_t *entry = json_array_get(task->node->keys, i);
        const char *name = rf_json_string(entry, "name");
        rf_autofree char *owner = rf_strdup(rf_fleet_former_owner(task->node, rf_json_string(entry, "key")));
        if (name && owner && strcmp(name, owner) != 0)
            fprintf(out, "\n  WARNING: %s gets a key of %s, who was removed earlier.", name, rf_printable(owner));
    }
}

static void show(const struct rf_fleet_task *task, json_t *plan, FILE *out)
{
    json_t *drift = json_object_get(task->node->row, "drift"), *changes = json_object_get(plan, "changes");
    rf_autofree char *steps = rf_fleet_plan_steps(task);
    fprintf(out, "%s: %s", task->node->id, json_array_size(drift) ? "changes" : "repeats its last run");
    for (size_t i = 0; i < json_array_size(drift); i++)
        fprintf(out, "%s %s", i ? "," : "", json_string_value(json_array_get(drift, i)));
    if (!json_is_array(changes))
        fputs("\n  The old values are unknown, because the node's profile cannot be parsed.", out);
    for (size_t i = 0; i < json_array_size(changes); i++) {
        rf_autofree char *line = rf_change_text(json_array_get(changes, i), "  ");
        fprintf(out, "\n%s", line);
    }
    if (task->payload)
        show_peers(task->node, drift, out);
    show_returns(task, drift, out);
    rf_autofree char *worded = rf_replace(steps, "Nothing to do.", RF_REVIEW_NO_STEPS);
    rf_autofree char *indented = rf_replace(worded, "\n", "\n  "); /* so that it cannot pose as another node's plan */
    fprintf(out, "\n  %s\n\n", indented);
    json_object_update_new(plan, json_pack("{s:O,s:s}", "drift", drift, "plan", steps));
}

json_t *rf_fleet_plans(struct rf_fleet_batch *batch, FILE *out, rf_error **err)
{
    rf_autojson json_t *plans = json_object();
    const struct rf_fleet_task *const end = batch->tasks + batch->fleet->count;
    check_clusters(batch);
    if (rf_fleet_batch_run(batch, "pull", err) < 0)
        return NULL;
    for (struct rf_fleet_task *task = batch->tasks; task < end; task++) {
        if (task->state == RF_TASK_UNTOUCHED)
            json_object_set_new(plans, task->node->id, json_pack("{s:o}", "changes", changes_of(task)));
        rf_free_secret(RF_STEAL(task->output));
    }
    if (rf_fleet_batch_run(batch, "plan", err) < 0)
        return NULL;
    for (const struct rf_fleet_task *task = batch->tasks; task < end; task++)
        if (json_object_get(plans, task->node->id))
            show(task, json_object_get(plans, task->node->id), out);
    return RF_STEAL(plans);
}
