/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet pull, audit. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/audit_check.h"
#include "installer/fleet/status.h"
#include "installer/run/audit_log.h"
#include "installer/run/audit_unwritten.h"

#include <string.h>

enum { DEFAULT_LIMIT = 20 };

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

static void warn_of_earlier_pull(const struct rf_fleet_command *command, const struct rf_fleet_task *task)
{
    rf_autofree char *path = rf_format("%s/%s.pulled", command->fleet.directory, task->node->id);
    if (rf_exists(path))
        fprintf(stderr, "richtfest: warning: %s is from an earlier pull\n", path);
}

static json_t *show_audit(const struct rf_fleet_command *command, struct rf_fleet_task *task)
{
    struct rf_audit_check *check = task->data;
    rf_autofree char *warning = rf_audit_check_finish(check, &command->fleet, task, command->options.acknowledge);
    rf_autojson json_t *entries = rf_audit_chain_entries(&check->chain);
    for (size_t i = 0; !command->options.json && i < json_array_size(entries); i++) {
        rf_autofree char *text = rf_audit_entry_text(json_array_get(entries, i));
        printf("%s  %s\n", task->node->id, text);
    }
    const char *unwritten = rf_fleet_row_alert(task->node->row, RF_AUDIT_UNWRITTEN);
    if (unwritten && !task->failure)
        rf_fleet_task_fail(task, "%s", unwritten);
    if (warning)
        fprintf(stderr, "richtfest: warning: %s: %s\n", task->node->id, warning);
    return command->options.json ? json_pack("{s:O,s:s*}", "entries", entries, "warning", warning) : NULL;
}

static int fetch(struct rf_fleet_command *command, const char *action,
                 json_t *(*use)(const struct rf_fleet_command *, struct rf_fleet_task *))
{
    rf_autojson json_t *details = json_object();
    rf_error *error = NULL;
    if (rf_fleet_batch_run(&command->batch, action, &error) < 0)
        return rf_say_error(error);
    for (size_t i = 0; i < command->fleet.count; i++) {
        struct rf_fleet_task *task = &command->batch.tasks[i];
        if (task->failure && use == store_profile)
            warn_of_earlier_pull(command, task);
        if (task->failure)
            continue;
        task->state = RF_TASK_DONE;
        json_object_set_new(details, task->node->id, use(command, task));
    }
    return rf_fleet_command_end(command, details);
}

static int pull(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    rf_error *error = NULL;
    const int code = rf_fleet_command_open(&command, self, argc, argv, NULL);
    if (code != RF_OK || rf_fleet_command_ask(&command, &error) < 0)
        return code ?: rf_say_error(error);
    return fetch(&command, "pull", store_profile);
}

static int audit(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    rf_error *error = NULL;
    int code = rf_fleet_command_open(&command, self, argc, argv, NULL);
    const unsigned limit = rf_fleet_number(command.options.limit, DEFAULT_LIMIT);
    if (code != RF_OK || !limit)
        return code ?: rf_say_usage(self, "--limit needs a positive number");
    if (command.options.acknowledge && !command.options.only.count)
        return rf_say_usage(self, "--acknowledge needs --only with the nodes whose logs you have examined");
    if (rf_fleet_command_ask(&command, &error) < 0)
        return rf_say_error(error);
    rf_autofree struct rf_audit_check *checks = rf_alloc(command.fleet.count * sizeof(*checks));
    for (size_t i = 0; i < command.fleet.count; i++)
        rf_audit_check_open(&checks[i], &command.fleet, &command.batch.tasks[i], limit);
    code = fetch(&command, "audit", show_audit);
    for (size_t i = 0; i < command.fleet.count; i++)
        rf_audit_check_clear(&checks[i]);
    return code;
}

static const struct rf_option pull_options[] = {RF_FLEET_OPTIONS, {0}};
static const struct rf_option audit_options[] = {
    RF_FLEET_TEXT(limit, "limit", "N", "print each node's last N entries (default: 20)"),
    RF_FLEET_FLAG(acknowledge, "acknowledge", "accept the logs as they are now, with their gaps"),
    RF_FLEET_OPTIONS,
    {0}};

const struct rf_subcommand rf_cmd_fleet_pull = {
    .name = "fleet pull",
    .usage = "DIR [--only GLOB] [OPTION…]",
    .summary = "fetch the nodes' stored profiles as DIR/NODE.pulled for review",
    .options = pull_options,
    .run = pull,
};

const struct rf_subcommand rf_cmd_fleet_audit = {
    .name = "fleet audit",
    .usage = "DIR [--limit N] [--only GLOB] [OPTION…]",
    .summary = "show and verify the nodes' audit logs",
    .options = audit_options,
    .help = "Exit status 3: a log has a new gap, was rewritten since the last run, or could not be read.\n",
    .run = audit,
};
