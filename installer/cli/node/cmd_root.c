/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root list, rollback, snapshot, prune. */
#include "base/core/memory.h"
#include "installer/boot/apt_run.h"
#include "installer/boot/guest_state.h"
#include "installer/boot/pool_support.h"
#include "installer/boot/root_profile.h"
#include "installer/cli/frame.h"
#include "installer/cli/root_command.h"

#include <errno.h>
#include <stdlib.h>

static int list_roots(struct rf_call *call, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    if (rf_root_command_open(&command, NULL, err) < 0)
        return -1;
    rf_autojson json_t *json = rf_roots_json(command.roots);
    rf_autofree char *table = rf_roots_text(command.roots), *news = rf_roots_news(json);
    if (call->json)
        rf_print_json(RF_STEAL(json));
    else
        printf("%s%s%s", table, *news ? "\n" : "", news);
    return 0;
}

const struct rf_subcommand rf_cmd_root_list = {
    RF_COMMAND("root list", "[--json]", list_roots),
    .summary = "list the node's boot environments, showing which is running and which boots next",
    .help =
        "A boot environment is a complete root file system. Data, guests and the node's identity are shared by all.\n",
    RF_ONLY_JSON("print the list as JSON"),
    .effects = RF_READS_NODE,
};

/* 0: the word is no number of a root. */
static unsigned number_of(const char *word)
{
    char *end;
    errno = 0;
    const unsigned long number = strtoul(word, &end, 10);
    return *word >= '1' && *word <= '9' && *end == '\0' && errno == 0 && number <= RF_ROOT_NUMBER_MAX ? (unsigned)number
                                                                                                      : 0;
}

/* Said, and no more: going back may be just what a person needs. */
static void make_fit(const struct rf_root_command *command, unsigned number)
{
    rf_autofree char *running = rf_format(RF_ROOTS_TOP "/" RF_ROOTS_DIR "/%u", command->roots->running);
    rf_autofree char *root = rf_format(RF_ROOTS_TOP "/" RF_ROOTS_DIR "/%u", number);
    rf_autoerror rf_error *error = NULL;
    if (number == command->roots->running || !rf_roots_find(command->roots, number) ||
        rf_root_fit(command->runner, running, root, command->profile, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    rf_emit_message(command->events, RF_PROGRESS, "boot environment %u will not start the guests: %s", number, why);
}

static int check_numbers(struct rf_call *call)
{
    for (int i = 0; i < call->count; i++)
        if (!number_of(call->words[i]))
            return rf_wrong_words(call);
    return 0;
}

static int roll_back(struct rf_call *call, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    bool trial;
    if (rf_root_command_open(&command, "richtfest root rollback", err) < 0)
        return -1;
    const unsigned number = call->count ? number_of(call->words[0]) : rf_roots_back(command.roots);
    if (!number)
        return rf_fail(err, RF_BAD_MACHINE, "there is no other boot environment to roll back to");
    rf_autofree char *root = rf_format(RF_ROOTS_TOP "/" RF_ROOTS_DIR "/%u", number);
    if (rf_root_require_pools(root, err) < 0 || rf_root_command_disks(&command, err) < 0)
        return -1;
    const struct rf_root_switch to = {.layout = command.layout,
                                      .node_id = command.profile->node.id,
                                      .top = RF_ROOTS_TOP,
                                      .target = RF_ROOTS_TARGET,
                                      .number = number};
    make_fit(&command, number);
    /* The shutdown repeats this, unless the power fails first. */
    if (rf_guest_state_push(command.runner, RF_ROOTS_TOP, "", command.roots, number, err) < 0 ||
        rf_root_switch_to(&command.env, command.roots, &to, &trial, err) < 0)
        return -1;
    if (trial)
        printf("boot environment %u boots next, with boot counting: if it is not healthy within %d boots, the node "
               "falls back to boot environment %u.\n"
               "Reboot when convenient: sudo richtfest reboot\n",
               number, RF_TRIAL_TRIES, command.roots->running);
    else
        printf("boot environment %u is now the default\n", number);
    return 0;
}

const struct rf_subcommand rf_cmd_root_rollback = {
    RF_COMMAND("root rollback", "[N]", roll_back),
    .summary = "select another boot environment for the next boot (default: the newest snapshot or the previous one)",
    .help =
        "Data, guests and the profile are not affected. Later changes to the root file system are not carried over.\n"
        "To cancel a switch before rebooting, pass the number of the running boot environment.\n",
    .words = {0, 1, "expected at most one boot environment number (see 'richtfest root list')"},
    .check = check_numbers,
    .effects = RF_CHANGES_NODE,
};

struct options {
    const char *before_apt;
};

static int take_snapshot(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autorootcommand struct rf_root_command command = {0};
    unsigned number;
    rf_autofree char *run =
        options->before_apt ? rf_apt_run("/proc", (unsigned)strtoul(options->before_apt, NULL, 10)) : NULL;
    if (rf_root_command_open(&command, "richtfest root snapshot", err) < 0 ||
        rf_root_snapshot(&command.env, RF_ROOTS_TOP, command.roots, run, &number, err) < 0)
        return -1;
    if (call->json)
        rf_print_json(json_pack("{s:i,s:i}", "number", (int)number, "source", (int)command.roots->running));
    else
        printf("boot environment %u is a snapshot of boot environment %u%s\n", number, command.roots->running,
               options->before_apt ? "; run 'richtfest root rollback' to boot it" : "");
    return 0;
}

const struct rf_subcommand rf_cmd_root_snapshot = {
    RF_COMMAND("root snapshot", "[--before-apt PID] [--json]", take_snapshot),
    .summary = "snapshot the running system as a new boot environment",
    .help = "apt takes a snapshot automatically before it changes packages; the newest three are kept.\n"
            "Manual snapshots are kept until 'richtfest root prune'.\n",
    RF_OPTIONS(RF_TEXT(before_apt, "before-apt", "PID",
                       "take one snapshot for the apt run with this PID; only the newest are kept"),
               RF_OPTION_JSON("print the snapshot's number and its source as JSON")),
    .effects = RF_CHANGES_NODE,
};

static int remove_one(struct rf_root_command *command, unsigned number, rf_error **err)
{
    if (rf_root_remove(&command->env, RF_ROOTS_TOP, command->roots, number, err) < 0)
        return -1;
    printf("removed boot environment %u\n", number);
    return 0;
}

static int remove_all(struct rf_root_command *command, rf_error **err)
{
    if (rf_roots_clear(&command->env, RF_ROOTS_TOP, err) < 0)
        return -1;
    for (size_t i = 0; i < command->roots->count; i++) {
        const unsigned number = command->roots->list[i].number;
        const char *needed = rf_root_needed(command->roots, number);
        if (needed)
            printf("keeping boot environment %u: %s\n", number, needed);
        else if (remove_one(command, number, err) < 0)
            return -1;
    }
    return 0;
}

static int prune_roots(struct rf_call *call, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    if (rf_root_command_open(&command, "richtfest root prune", err) < 0)
        return -1;
    for (int i = 0; i < call->count; i++)
        if (remove_one(&command, number_of(call->words[i]), err) < 0)
            return -1;
    return call->count ? 0 : remove_all(&command, err);
}

const struct rf_subcommand rf_cmd_root_prune = {
    RF_COMMAND("root prune", "[N …]", prune_roots),
    .summary = "remove unneeded boot environments, or those given by number",
    .help = "Always keeps the running boot environment, the one that boots next, its fallback, and the last other good "
            "one.\n",
    .words = {0, RF_MANY, "expected boot environment numbers (see 'richtfest root list') or no arguments"},
    .check = check_numbers,
    .effects = RF_CHANGES_NODE,
    .outlives_session = true,
};
