/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/fleet/fleet_command.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/fleet/rollout.h"
#include "installer/fleet/status.h"

#include <signal.h>
#include <strings.h>

enum { STATUS_SECONDS = 15, PATIENCE_SECONDS = 900, NUMBER_MAX = 1000000 };

unsigned rf_fleet_number(const char *text, unsigned fallback)
{
    char *end = "";
    const unsigned long number = text ? strtoul(text, &end, 10) : fallback;
    return *end || number > NUMBER_MAX ? 0 : (unsigned)number;
}

int rf_fleet_command_open(struct rf_fleet_command *command, const struct rf_subcommand *self, int argc, char **argv,
                          const char *argument)
{
    const struct rf_fleet_options *options = &command->options;
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &command->options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1 + !!argument)
        return rf_say_usage(self, "expected a directory of profiles%s%s", argument ? " and " : "", argument ?: "");
    command->argument = argument ? words[1] : NULL;
    command->fleet = (struct rf_fleet){words[0], options->user, options->ssh_config,
                                       .seconds = rf_fleet_number(options->timeout, STATUS_SECONDS)};
    command->batch = (struct rf_fleet_batch){&command->fleet, options->identity,
                                             .patience = rf_fleet_number(options->wait, PATIENCE_SECONDS)};
    if (!command->fleet.seconds || !command->batch.patience)
        return rf_say_usage(self, "--%s needs a number of seconds", command->fleet.seconds ? "wait" : "timeout");
    signal(SIGPIPE, SIG_IGN);
    return rf_fleet_load(&command->fleet, options->only, &error) < 0 ? rf_say_error(error) : RF_OK;
}

void rf_fleet_command_ask(struct rf_fleet_command *command)
{
    rf_fleet_ask_all(&command->fleet);
    rf_rollout_order(&command->fleet);
    rf_fleet_batch_open(&command->batch);
}

static void print_group(const struct rf_fleet_command *command, enum rf_task_state state)
{
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < command->fleet.count; i++) {
        const struct rf_fleet_task *task = &command->batch.tasks[i];
        if (task->state == state && task->failure)
            printf("failed: %s: %s\n", task->node->id, task->failure);
        else if (task->state == state)
            rf_append(&names, " %s", task->node->id);
    }
    if (names)
        printf("%s:%s\n", rf_task_state_name(state), names);
}

int rf_fleet_command_end(const struct rf_fleet_command *command, const json_t *details)
{
    rf_autojson json_t *results = json_array();
    int code = RF_OK;
    for (size_t i = 0; i < command->fleet.count; i++) {
        const struct rf_fleet_task *task = &command->batch.tasks[i];
        json_t *result = json_pack("{s:s,s:s,s:s*}", "node", task->node->id, "result", rf_task_state_name(task->state),
                                   "message", task->failure);
        json_object_update(result, json_object_get(details, task->node->id));
        json_array_append_new(results, result);
        code = task->state == RF_TASK_FAILED ? RF_FAILED : code;
    }
    if (command->options.json)
        rf_print_json(RF_STEAL(results));
    for (enum rf_task_state state = 0; !command->options.json && state <= RF_TASK_FAILED; state++)
        print_group(command, state);
    return code;
}

bool rf_fleet_confirm(const char *question, const char *option)
{
    char answer[16] = "";
    fflush(stdout);
    if (!isatty(STDIN_FILENO)) {
        fprintf(stderr, RF_ERROR_PREFIX "nothing was changed; without a terminal, confirm with %s\n", option);
        return false;
    }
    fprintf(stderr, "%s [y/N] ", question);
    return fgets(answer, sizeof(answer), stdin) && (!strcasecmp(answer, "y\n") || !strcasecmp(answer, "yes\n"));
}

void rf_fleet_command_close(struct rf_fleet_command *command)
{
    rf_fleet_batch_close(&command->batch);
    rf_fleet_clear(&command->fleet);
}
