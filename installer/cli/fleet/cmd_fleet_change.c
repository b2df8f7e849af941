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
static int back_up(struct rf_fleet_command *command)
{
    rf_error *error = NULL;
    if (rf_fleet_command_change_all(command, "backup", &error) < 0)
        return rf_say_error(error);
    rf_autojson json_t *details = rf_fleet_backup_review(&command->batch);
    return rf_fleet_command_end(command, details);
}

static int roll_out(struct rf_fleet_command *command, const char *action, const json_t *details)
{
    rf_error *error = NULL;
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
        return back_up(command);
    return rf_rollout(&command->batch, action, &error) < 0 ? rf_say_error(error)
                                                           : rf_fleet_command_end(command, details);
}

static int plan_and_apply(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {.untouched =
                                                               self == &rf_cmd_fleet_plan ? "would change" : NULL};
    rf_error *error = NULL;
    bool refused = false;
    const int code = rf_fleet_command_open(&command, self, argc, argv, NULL);
    if (code != RF_OK || rf_fleet_command_ask(&command, &error) < 0)
        return code ?: rf_say_error(error);
    rf_rollout_profiles(&command.batch, command.options.again);
    rf_autojson json_t *plans = rf_fleet_plans(&command.batch, command.options.json ? stderr : stdout, &error);
    if (!plans)
        return rf_say_error(error);
    for (size_t i = 0; i < command.fleet.count; i++) {
        const struct rf_fleet_task *task = &command.batch.tasks[i];
        refused |= (task->node->problem && !task->node->unlisted) || (task->payload && task->failure);
    }
    if (refused && self == &rf_cmd_fleet_apply)
        fputs("No node was changed. Correct the failures, or leave those nodes out with --except.\n", stderr);
    return self == &rf_cmd_fleet_plan || refused ? rf_fleet_command_end(&command, plans)
                                                 : roll_out(&command, "apply", plans);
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

static int change(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    rf_error *error = NULL;
    const int code = rf_fleet_command_open(&command, self, argc, argv, self == &rf_cmd_fleet_deploy ? "an ISO" : NULL);
    if (code != RF_OK)
        return code;
    command.batch.iso = *command.arguments;
    if (command.batch.iso && check_iso(command.batch.iso, &error) < 0)
        return rf_say_error(error);
    rf_autofree char *action = rf_format("%s%s", strchr(self->name, ' ') + 1, command.options.reboot ? "-reboot" : "");
    if (rf_fleet_command_ask(&command, &error) < 0 || (command.batch.iso && check_signer(&command.batch, &error) < 0))
        return rf_say_error(error);
    if (self == &rf_cmd_fleet_backup)
        rf_fleet_backup_select(&command.batch);
    return roll_out(&command, action, NULL);
}

#define AGAIN RF_FLEET_FLAG(again, "again", "include nodes that have this profile already, to undo manual changes")

static const struct rf_option plan_options[] = {AGAIN, RF_FLEET_OPTIONS, {0}};
static const struct rf_option apply_options[] = {AGAIN, RF_FLEET_CHANGE_OPTIONS, {0}};
static const struct rf_option backup_options[] = {RF_FLEET_CHANGE_OPTIONS, {0}};
static const struct rf_option reboot_options[] = {
    RF_FLEET_FLAG(reboot, "reboot", "reboot each node that requires it, and wait for its guests"),
    RF_FLEET_CHANGE_OPTIONS,
    {0}};

const struct rf_subcommand rf_cmd_fleet_plan = {
    .name = "fleet plan",
    .usage = "DIR [--only GLOB] [OPTION…]",
    .summary = "show what applying the profiles would change on each node",
    .options = plan_options,
    .run = plan_and_apply,
};

const struct rf_subcommand rf_cmd_fleet_apply = {
    .name = "fleet apply",
    .usage = "DIR [--only GLOB] [--yes] [OPTION…]",
    .summary = "apply the profiles to the nodes that differ from them",
    .options = apply_options,
    .help =
        "Shows all plans first. If a profile is invalid or a node refuses its plan, no node is changed.\n" ROLLOUT_HELP,
    .run = plan_and_apply,
};

const struct rf_subcommand rf_cmd_fleet_update = {
    .name = "fleet update",
    .usage = "DIR [--reboot] [--only GLOB] [--yes] [OPTION…]",
    .summary = "install the nodes' updates",
    .options = reboot_options,
    .help = ROLLOUT_HELP,
    .run = change,
};

const struct rf_subcommand rf_cmd_fleet_backup = {
    .name = "fleet backup",
    .usage = "DIR [--only GLOB] [--yes] [OPTION…]",
    .summary = "back up the nodes' guests now",
    .options = backup_options,
    .help = "Skips nodes without a `backup` section or with `backup.read_only`, and continues after a failure.\n"
            "Exit status 2: not confirmed. Exit status 3: a node has failed or was unreachable.\n",
    .run = change,
};

const struct rf_subcommand rf_cmd_fleet_deploy = {
    .name = "fleet deploy",
    .usage = "DIR ISO [--reboot] [--only GLOB] [--yes] [OPTION…]",
    .summary = "upload an ISO to the nodes and deploy it as a new boot environment",
    .options = reboot_options,
    .help = ROLLOUT_HELP,
    .run = change,
};
