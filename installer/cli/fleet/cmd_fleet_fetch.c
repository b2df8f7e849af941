/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet pull, audit. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/cli/fleet/fleet_command.h"
#include "installer/run/audit_log.h"

#include <string.h>

enum { DEFAULT_LIMIT = 20, ANCHOR_MAX = 4096 };

/* Beside the profiles, but never in the place of one: the text comes from the node. */
static json_t *store_profile(const struct rf_fleet_command *command, struct rf_fleet_task *task)
{
    rf_autofree char *path = rf_format("%s/%s.pulled", command->fleet.directory, task->node->id);
    rf_autosecret char *text = rf_printable_lines(rf_replace(task->output, "\r\n", "\n"));
    if (rf_write_file(path, text, strlen(text), 0600, NULL) < 0)
        rf_fleet_task_fail(task, "cannot write %s", path);
    else if (!command->options.json)
        printf("wrote %s\n", path);
    return task->failure ? NULL : json_pack("{s:s}", "file", path);
}

/* Root on a node can recompute its chain, but not so that it still has the entry that was its last one here. */
static void check_anchor(const struct rf_fleet *fleet, struct rf_fleet_task *task, const json_t *entries)
{
    rf_autofree char *path = rf_fleet_state_path(fleet, task->node, "audit");
    rf_autojson json_t *anchor = rf_json_load(path, ANCHOR_MAX, NULL);
    const json_t *last = json_array_get(entries, json_array_size(entries) - 1);
    rf_autojson json_t *next =
        json_pack("{s:s?,s:I}", "hash", rf_json_string(last, "hash"), "number", rf_json_integer(last, "number", 0));
    bool found = !anchor;
    for (size_t i = 0; i < json_array_size(entries); i++)
        found |= json_equal(json_object_get(json_array_get(entries, i), "hash"), json_object_get(anchor, "hash"));
    if (!found)
        rf_fleet_task_fail(task,
                           "its audit log no longer has entry %lld, which this workstation has seen; compare it with "
                           "report.url's copy, then delete %s",
                           rf_json_integer(anchor, "number", 0), path);
    else if (rf_fleet_state_save(fleet, task->node, "audit", next, NULL) < 0)
        rf_fleet_task_fail(task, "cannot write %s", path);
}

static json_t *show_audit(const struct rf_fleet_command *command, struct rf_fleet_task *task)
{
    rf_autojson json_t *entries = rf_audit_entries(task->output);
    const size_t count = json_array_size(entries), limit = rf_fleet_number(command->options.limit, DEFAULT_LIMIT);
    const json_int_t gap = rf_audit_gap(task->output);
    json_t *shown = json_array();
    for (size_t i = count > limit ? count - limit : 0; i < count; i++) {
        rf_autofree char *text = rf_audit_entry_text(json_array_get(entries, i));
        json_array_append(shown, json_array_get(entries, i));
        if (!command->options.json)
            printf("%s  %s\n", task->node->id, text);
    }
    if (gap)
        rf_fleet_task_fail(task, "entries of its audit log before number %lld are missing or altered", gap);
    else
        check_anchor(&command->fleet, task, entries);
    return json_pack("{s:o}", "entries", shown);
}

static int fetch(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    rf_autojson json_t *details = json_object();
    rf_error *error = NULL;
    const int code = rf_fleet_command_open(&command, self, argc, argv, NULL);
    if (code != RF_OK || !rf_fleet_number(command.options.limit, DEFAULT_LIMIT))
        return code ?: rf_say_usage(self, "--limit needs a positive number");
    rf_fleet_command_ask(&command);
    if (rf_fleet_batch_read(&command.batch, strchr(self->name, ' ') + 1, &error) < 0)
        return rf_say_error(error);
    for (struct rf_fleet_task *task = command.batch.tasks; task < command.batch.tasks + command.fleet.count; task++) {
        if (task->failure)
            continue;
        task->state = RF_TASK_DONE;
        json_object_set_new(details, task->node->id,
                            (self == &rf_cmd_fleet_pull ? store_profile : show_audit)(&command, task));
    }
    return rf_fleet_command_end(&command, details);
}

static const struct rf_option pull_options[] = {RF_FLEET_OPTIONS, {0}};
static const struct rf_option audit_options[] = {
    RF_FLEET_TEXT(limit, "limit", "N", "print each node's last N entries (default: 20)"),
    RF_FLEET_OPTIONS,
    {0}};

const struct rf_subcommand rf_cmd_fleet_pull = {
    .name = "fleet pull",
    .usage = "DIR [--only GLOB] [OPTION…]",
    .summary = "fetch the nodes' stored profiles as DIR/NODE.pulled for review",
    .options = pull_options,
    .run = fetch,
};

const struct rf_subcommand rf_cmd_fleet_audit = {
    .name = "fleet audit",
    .usage = "DIR [--limit N] [--only GLOB] [OPTION…]",
    .summary = "show and verify the nodes' audit logs",
    .options = audit_options,
    .help = "Exit status 3: a log has a gap, was rewritten since the last run, or could not be read.\n",
    .run = fetch,
};
