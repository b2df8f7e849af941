/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root list, rollback, snapshot, prune. */
#include "base/core/memory.h"
#include "installer/boot/apt_run.h"
#include "installer/boot/guest_state.h"
#include "installer/boot/pool_support.h"
#include "installer/boot/root_profile.h"
#include "installer/cli/root_command.h"
#include "installer/cli/subcommand.h"

#include <errno.h>
#include <stdlib.h>

struct list_options {
    bool json;
};

static const struct rf_option list_known[] = {
    RF_OPTION_FLAG(struct list_options, json, "json", "print the list as JSON"),
    {0}};

static int list_roots(bool as_json, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    if (rf_root_command_open(&command, NULL, err) < 0)
        return -1;
    rf_autojson json_t *json = rf_roots_json(command.roots);
    rf_autofree char *table = rf_roots_text(command.roots), *news = rf_roots_news(json), *text = rf_json_text(json);
    if (as_json)
        fputs(text, stdout);
    else
        printf("%s%s%s", table, *news ? "\n" : "", news);
    return 0;
}

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct list_options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return list_roots(options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_list = {
    .name = "root list",
    .usage = "[--json]",
    .summary = "list the node's boot environments, showing which is running and which boots next",
    .options = list_known,
    .help =
        "A boot environment is a complete root file system. Data, guests and the node's identity are shared by all.\n",
    .run = list,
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

/* 0: to the one that it is by itself. */
static int roll_back(unsigned number, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    bool trial;
    if (rf_root_command_open(&command, "richtfest root rollback", err) < 0)
        return -1;
    number = number ? number : rf_roots_back(command.roots);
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

static int rollback(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    const unsigned number = count == 1 ? number_of(words[0]) : 0;
    if (count > 1 || (count == 1 && number == 0))
        return rf_say_usage(self, "expected at most one boot environment number (see 'richtfest root list')");
    return roll_back(number, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_rollback = {
    .name = "root rollback",
    .usage = "[N]",
    .summary = "select another boot environment for the next boot (default: the newest snapshot or the previous one)",
    .help =
        "Data, guests and the profile are not affected. Later changes to the root file system are not carried over.\n"
        "To cancel a switch before rebooting, pass the number of the running boot environment.\n",
    .run = rollback,
};

struct snapshot_options {
    const char *before_apt;
    bool json;
};

static const struct rf_option snapshot_known[] = {
    RF_OPTION_TEXT(struct snapshot_options, before_apt, "before-apt", "PID",
                   "take one snapshot for the apt run with this PID; only the newest are kept"),
    RF_OPTION_FLAG(struct snapshot_options, json, "json", "print the snapshot's number and its source as JSON"),
    {0}};

static int take_snapshot(const char *before_apt, bool as_json, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    unsigned number;
    rf_autofree char *run = before_apt ? rf_apt_run("/proc", (unsigned)strtoul(before_apt, NULL, 10)) : NULL;
    if (rf_root_command_open(&command, "richtfest root snapshot", err) < 0 ||
        rf_root_snapshot(&command.env, RF_ROOTS_TOP, command.roots, run, &number, err) < 0)
        return -1;
    rf_autojson json_t *json = json_pack("{s:i,s:i}", "number", (int)number, "source", (int)command.roots->running);
    rf_autofree char *text = rf_json_text(json);
    if (as_json)
        fputs(text, stdout);
    else
        printf("boot environment %u is a snapshot of boot environment %u%s\n", number, command.roots->running,
               before_apt ? "; run 'richtfest root rollback' to boot it" : "");
    return 0;
}

static int snapshot(const struct rf_subcommand *self, int argc, char **argv)
{
    struct snapshot_options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return take_snapshot(options.before_apt, options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_snapshot = {
    .name = "root snapshot",
    .usage = "[--before-apt PID] [--json]",
    .summary = "snapshot the running system as a new boot environment",
    .options = snapshot_known,
    .help = "apt takes a snapshot automatically before it changes packages; the newest three are kept.\n"
            "Manual snapshots are kept until 'richtfest root prune'.\n",
    .run = snapshot,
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

static int prune_roots(const unsigned *numbers, size_t count, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    if (rf_root_command_open(&command, "richtfest root prune", err) < 0)
        return -1;
    for (size_t i = 0; i < count; i++)
        if (remove_one(&command, numbers[i], err) < 0)
            return -1;
    return count ? 0 : remove_all(&command, err);
}

static int prune(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    rf_autofree unsigned *numbers = rf_alloc(((size_t)count + 1) * sizeof(*numbers));
    for (int i = 0; i < count; i++)
        if ((numbers[i] = number_of(words[i])) == 0)
            return rf_say_usage(self, "expected boot environment numbers (see 'richtfest root list') or no arguments");
    return prune_roots(numbers, (size_t)count, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_prune = {
    .name = "root prune",
    .usage = "[N …]",
    .summary = "remove unneeded boot environments, or those given by number",
    .help = "Always keeps the running boot environment, the one that boots next, its fallback, and the last other good "
            "one.\n",
    .outlives_session = true,
    .run = prune,
};
