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
                 json_t *(*use)(const struct rf_fleet_command *, struct rf_fleet_task *), rf_error **err)
{
    rf_autojson json_t *details = json_object();
    if (rf_fleet_batch_run(&command->batch, action, err) < 0)
        return -1;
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

static int pull(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    if (rf_fleet_command_open(&command, call, err) < 0 || rf_fleet_command_ask(&command, err) < 0)
        return -1;
    return fetch(&command, "pull", store_profile, err);
}

static int audit(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    if (rf_fleet_command_open(&command, call, err) < 0)
        return -1;
    const unsigned limit = rf_fleet_number(command.options.limit, DEFAULT_LIMIT);
    if (!limit)
        return rf_usage(call, "--limit needs a positive number");
    if (command.options.acknowledge && !command.options.only.count)
        return rf_usage(call, "--acknowledge needs --only with the nodes whose logs you have examined");
    if (rf_fleet_command_ask(&command, err) < 0)
        return -1;
    rf_autofree struct rf_audit_check *checks = rf_alloc(command.fleet.count * sizeof(*checks));
    for (size_t i = 0; i < command.fleet.count; i++)
        rf_audit_check_open(&checks[i], &command.fleet, &command.batch.tasks[i], limit);
    const int code = fetch(&command, "audit", show_audit, err);
    for (size_t i = 0; i < command.fleet.count; i++)
        rf_audit_check_clear(&checks[i]);
    return code;
}

const struct rf_subcommand rf_cmd_fleet_pull = {
    RF_COMMAND("fleet pull", "DIR [--only GLOB] [OPTION…]", pull),
    .summary = "fetch the nodes' stored profiles as DIR/NODE.pulled for review",
    RF_FLEET_COMMAND(RF_FLEET_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_REVEALS_SECRETS,
};

const struct rf_subcommand rf_cmd_fleet_audit = {
    RF_COMMAND("fleet audit", "DIR [--limit N] [--only GLOB] [OPTION…]", audit),
    .summary = "show and verify the nodes' audit logs",
    .help = "Exit status 3: a log has a new gap, was rewritten since the last run, or could not be read.\n",
    RF_FLEET_COMMAND(RF_FLEET_TEXT(limit, "limit", "N", "print each node's last N entries (default: 20)"),
                     RF_FLEET_FLAG(acknowledge, "acknowledge", "accept the logs as they are now, with their gaps"),
                     RF_FLEET_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_READS_NODE,
};
