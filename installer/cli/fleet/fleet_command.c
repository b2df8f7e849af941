/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/fleet/fleet_command.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "installer/fleet/rollout.h"
#include "installer/fleet/status.h"

#include <fnmatch.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

enum {
    STATUS_SECONDS = 15,
    PATIENCE_SECONDS = 900,
    NUMBER_MAX = 1000000,
    PARALLEL = 32,
    PARALLEL_MAX = 128,
    READ_FACTOR = 40
};

unsigned rf_fleet_number(const char *text, unsigned fallback)
{
    char *end = "";
    const unsigned long number = text ? strtoul(text, &end, 10) : fallback;
    return *end || (text && number > NUMBER_MAX) ? 0 : (unsigned)number;
}

static const char *read_values(struct rf_fleet_command *command)
{
    const struct rf_fleet_options *options = &command->options;
    struct rf_fleet *fleet = &command->fleet;
    if (!(fleet->seconds = rf_fleet_number(options->timeout, STATUS_SECONDS)))
        return "--timeout needs a number of seconds";
    if (!(command->batch.patience = rf_fleet_number(options->wait, PATIENCE_SECONDS)))
        return "--wait needs a number of seconds";
    if (!(command->batch.read_seconds = rf_fleet_number(options->read_timeout, READ_FACTOR * fleet->seconds)))
        return "--read-timeout needs a number of seconds";
    if (!(command->batch.change_seconds = rf_fleet_number(options->change_timeout, RF_FLEET_LIFETIME)))
        return "--change-timeout needs a number of seconds";
    for (size_t i = 0; i < options->keys.count; i++)
        if (fnmatch("SHA256:+([A-Za-z0-9+/])[AEIMQUYcgkosw048]", options->keys.words[i], FNM_EXTMATCH) != 0 ||
            strlen(options->keys.words[i]) != 50)
            return "--key needs a whole fingerprint, as 'ssh-keygen -l -f KEY.pub' prints it";
    fleet->parallel = rf_fleet_number(options->parallel, PARALLEL);
    return fleet->parallel && fleet->parallel <= PARALLEL_MAX ? NULL : "--parallel needs a number from 1 to 128";
}

int rf_fleet_command_open(struct rf_fleet_command *command, struct rf_call *call, rf_error **err)
{
    const struct rf_fleet_options *options = call->options;
    char **words = call->words;
    command->options = *options;
    for (size_t length = strlen(words[0]); length > 1 && words[0][length - 1] == '/';)
        words[0][--length] = '\0';
    command->arguments = words + 1;
    command->fleet = (struct rf_fleet){words[0], options->user, options->ssh_config, .identity = options->identity};
    command->fleet.thorough = options->keys.count || command->thorough;
    command->batch.fleet = &command->fleet;
    const char *mistake = read_values(command);
    if (mistake)
        return rf_usage(call, "%s", mistake);
    signal(SIGPIPE, SIG_IGN);
    if (rf_fleet_load(&command->fleet, err) < 0)
        return -1;
    return rf_fleet_select(&command->fleet, &options->only, &options->except, err);
}

int rf_fleet_command_ask(struct rf_fleet_command *command, rf_error **err)
{
    if (rf_fleet_connections_open(&command->fleet.connections, err) < 0)
        return -1;
    rf_fleet_ask_all(&command->fleet);
    rf_rollout_order(&command->fleet);
    rf_fleet_batch_open(&command->batch);
    return 0;
}

int rf_fleet_command_change_all(struct rf_fleet_command *command, const char *action, rf_error **err)
{
    command->batch.changes = true;
    if (rf_fleet_batch_run(&command->batch, action, err) < 0)
        return -1;
    for (size_t i = 0; i < command->fleet.count; i++)
        if (command->batch.tasks[i].state == RF_TASK_UNTOUCHED)
            command->batch.tasks[i].state = RF_TASK_DONE;
    return 0;
}

void rf_fleet_say_left_out(const struct rf_fleet *fleet)
{
    if (fleet->left_out)
        fprintf(stderr, "richtfest: warning: these nodes were not selected, and not checked:%s\n", fleet->left_out);
}

static void print_group(const struct rf_fleet_command *command, enum rf_task_state state)
{
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < command->fleet.count; i++) {
        const struct rf_fleet_task *task = &command->batch.tasks[i];
        if (task->state == state && task->failure)
            printf("%s: %s: %s\n", rf_task_state_name(state), task->node->id, task->failure);
        else if (task->state == state)
            rf_append(&names, " %s", task->node->id);
    }
    if (names)
        printf("%s:%s\n",
               state == RF_TASK_UNTOUCHED && command->untouched ? command->untouched : rf_task_state_name(state),
               names);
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
