/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet plan, apply, update, backup, deploy. */
#include "base/core/memory.h"
#include "image/medium/image.h"
#include "image/medium/isofile.h"
#include "image/medium/region.h"
#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/backup.h"
#include "installer/fleet/exposure.h"
#include "installer/fleet/plan.h"
#include "installer/fleet/rollout.h"

#include <string.h>

#define ROLLOUT_HELP                                                                                                   \
    "Changes one node, then five at a time, and stops at the first that fails or gets worse. Repeat the command to\n"  \
    "resume. Exit status 2: not confirmed. Exit status 3: a node has failed or was unreachable.\n"

/* A backup breaks nothing, and one customer's failure must not cost the others theirs. */
static int back_up(struct rf_fleet_command *command, rf_error **err)
{
    if (rf_fleet_command_change_all(command, "backup", err) < 0)
        return -1;
    rf_autojson json_t *details = rf_fleet_backup_review(&command->batch);
    return rf_fleet_command_end(command, details);
}

static int roll_out(struct rf_fleet_command *command, const char *action, const json_t *details, rf_error **err)
{
    size_t count = 0;
    for (size_t i = 0; i < command->fleet.count; i++) {
        const struct rf_fleet_task *task = &command->batch.tasks[i];
        count += task->state == RF_TASK_UNTOUCHED;
        if (task->state == RF_TASK_FAILED)
            fprintf(stderr, "%s is left out: %s\n", task->node->id, task->failure);
    }
    rf_autofree char *question = rf_format("Run %s on %zu node%s?", action, count, count == 1 ? "" : "s");
    if (count && !command->options.yes && !rf_fleet_confirm(question, "--yes"))
        return RF_BAD_MACHINE;
    fflush(stdout);
    if (strcmp(action, "backup") == 0)
        return back_up(command, err);
    return rf_rollout(&command->batch, action, err) < 0 ? -1 : rf_fleet_command_end(command, details);
}

static int plan_and_apply(struct rf_call *call, rf_error **err)
{
    const bool applies = rf_same(call->command->name, "fleet apply");
    rf_autofleetcommand struct rf_fleet_command command = {.untouched = applies ? NULL : "would change"};
    bool refused = false;
    if (rf_fleet_command_open(&command, call, err) < 0 || rf_fleet_command_ask(&command, err) < 0)
        return -1;
    rf_rollout_profiles(&command.batch, command.options.again);
    rf_autojson json_t *plans = rf_fleet_plans(&command.batch, command.options.json ? stderr : stdout, err);
    if (!plans)
        return -1;
    for (size_t i = 0; i < command.fleet.count; i++) {
        const struct rf_fleet_task *task = &command.batch.tasks[i];
        refused |= (task->node->problem && !task->node->unlisted) || (task->payload && task->failure);
    }
    if (refused && applies)
        fputs("No node was changed. Correct the failures, or leave those nodes out with --except.\n", stderr);
    return !applies || refused ? rf_fleet_command_end(&command, plans) : roll_out(&command, "apply", plans, err);
}

/* A customized ISO may hold one customer's profile, token or state key. */
static int check_iso(const char *iso, rf_error **err)
{
    struct rf_isofile file = {.path = RF_REGION_FILE};
    rf_autoregion struct rf_region region = {0};
    rf_autosecret char *bytes = NULL;
    if (rf_isofile_find(iso, &file, 1, err) < 0 || rf_isofile_read(iso, &file, RF_REGION_SIZE, &bytes, err) < 0 ||
        rf_region_parse(bytes, file.size, &region, err) < 0)
        return rf_wrap(err, "%s is not a Richtfest ISO", iso);
    if (rf_region_is_empty(&region))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s is customized, and every node would get what it holds; run 'richtfest image "
                   "customize --reset' on a copy",
                   iso);
}

/* The node checks this too, but only after the upload. */
static int check_signer(const struct rf_fleet_batch *batch, rf_error **err)
{
    rf_autojson json_t *inspected = NULL;
    if (rf_image_inspect_json(&(struct rf_inspect_options){.iso = batch->iso}, &inspected, err) < 0)
        return -1;
    const char *key = rf_json_string(json_object_get(inspected, "signature"), "key");
    for (struct rf_fleet_task *task = batch->tasks; task < batch->tasks + batch->fleet->count; task++)
        if (!task->failure && !rf_fleet_accepts_signer(task->node, key))
            rf_fleet_task_fail(task, "its `updates.signers` refuses the ISO, which %s%s",
                               key ? "is signed by " : "has no valid signature", key ?: "");
    return 0;
}

static int change(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    if (rf_fleet_command_open(&command, call, err) < 0)
        return -1;
    command.batch.iso = *command.arguments;
    if (command.batch.iso && check_iso(command.batch.iso, err) < 0)
        return -1;
    rf_autofree char *action =
        rf_format("%s%s", strchr(call->command->name, ' ') + 1, command.options.reboot ? "-reboot" : "");
    if (rf_fleet_command_ask(&command, err) < 0 || (command.batch.iso && check_signer(&command.batch, err) < 0))
        return -1;
    if (rf_same(action, "backup"))
        rf_fleet_backup_select(&command.batch);
    return roll_out(&command, action, NULL, err);
}

#define AGAIN RF_FLEET_FLAG(again, "again", "include nodes that have this profile already, to undo manual changes")
#define REBOOT RF_FLEET_FLAG(reboot, "reboot", "reboot each node that requires it, and wait for its guests")

const struct rf_subcommand rf_cmd_fleet_plan = {
    RF_COMMAND("fleet plan", "DIR [--only GLOB] [OPTION…]", plan_and_apply),
    .summary = "show what applying the profiles would change on each node",
    RF_FLEET_COMMAND(AGAIN, RF_FLEET_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_READS_NODE,
};

const struct rf_subcommand rf_cmd_fleet_apply = {
    RF_COMMAND("fleet apply", "DIR [--only GLOB] [--yes] [OPTION…]", plan_and_apply),
    .summary = "apply the profiles to the nodes that differ from them",
    .help =
        "Shows all plans first. If a profile is invalid or a node refuses its plan, no node is changed.\n" ROLLOUT_HELP,
    RF_FLEET_COMMAND(AGAIN, RF_FLEET_CHANGE_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_fleet_update = {
    RF_COMMAND("fleet update", "DIR [--reboot] [--only GLOB] [--yes] [OPTION…]", change),
    .summary = "install the nodes' updates",
    .help = ROLLOUT_HELP,
    RF_FLEET_COMMAND(REBOOT, RF_FLEET_CHANGE_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_fleet_backup = {
    RF_COMMAND("fleet backup", "DIR [--only GLOB] [--yes] [OPTION…]", change),
    .summary = "back up the nodes' guests now",
    .help = "Skips nodes without a `backup` section or with `backup.read_only`, and continues after a failure.\n"
            "Exit status 2: not confirmed. Exit status 3: a node has failed or was unreachable.\n",
    RF_FLEET_COMMAND(RF_FLEET_CHANGE_OPTIONS),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_fleet_deploy = {
    RF_COMMAND("fleet deploy", "DIR ISO [--reboot] [--only GLOB] [--yes] [OPTION…]", change),
    .summary = "upload an ISO to the nodes and deploy it as a new boot environment",
    .help = ROLLOUT_HELP,
    RF_OPTIONS_OF(struct rf_fleet_options, REBOOT, RF_FLEET_CHANGE_OPTIONS),
    .words = {2, 2, "expected a directory of profiles and an ISO"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE,
};
