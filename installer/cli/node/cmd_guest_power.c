/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest start, shutdown, reboot. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/operations/power.h"

#include <string.h>

struct options {
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print the result as a JSON event"),
    {0}};

struct action {
    const char *verb, *outcome;
    enum rf_operation operation;
    int (*work)(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);
};

static int perform(const struct action *action, const char *name, bool json, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_claim(&node, name, action->operation, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_node_guest_named(node.model, name);
    if (!guest && strstr(name, RF_TRIAL_SUFFIX))
        return rf_fail(err, RF_FAILED, "a trial copy can only be deleted; reboot it from inside");
    if (!guest)
        return rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; 'richtfest guest list' lists the guests",
                       name);
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoevents rf_events *events = rf_events_new(node.profile->node.id);
    rf_autofree char *id = rf_format("%s/%s", action->verb, name), *title = rf_format("Guest %s", name);
    const struct rf_step step = {.id = id, .title = title};
    struct rf_step_env env = {.runner = runner, .events = events, .step = &step, .started = rf_now()};
    rf_events_add(events, rf_sink_console(STDERR_FILENO));
    if (action->work(&env, guest, err) < 0)
        return -1;
    rf_autofree char *message = rf_format("%s %s", name, action->outcome);
    rf_guest_result(node.profile, action->verb, name, message, json);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv, struct action action)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    return perform(&action, words[0], options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

static int run_start(const struct rf_subcommand *self, int argc, char **argv)
{
    return run(self, argc, argv, (struct action){"start", "is running", RF_OP_START, rf_guest_start});
}

static int run_shutdown(const struct rf_subcommand *self, int argc, char **argv)
{
    return run(self, argc, argv, (struct action){"shutdown", "is shut down", RF_OP_SHUTDOWN, rf_guest_shut_down});
}

static int run_reboot(const struct rf_subcommand *self, int argc, char **argv)
{
    return run(self, argc, argv, (struct action){"reboot", "is running again", RF_OP_START, rf_guest_reboot});
}

const struct rf_subcommand rf_cmd_guest_start = {
    .name = "guest start",
    .usage = "GUEST [--json]",
    .summary = "start a guest that is off",
    .options = known,
    .help = "Returns once the guest runs. After a restore or rollback, also runs the recipe's after-restore hook.\n"
            "Creates no disk and applies no profile change; 'richtfest apply --node' does that.\n",
    .outlives_session = true,
    .run = run_start,
};

const struct rf_subcommand rf_cmd_guest_shutdown = {
    .name = "guest shutdown",
    .usage = "GUEST [--json]",
    .summary = "shut a guest down and wait until it is off",
    .options = known,
    .help = "Waits up to five minutes and never cuts the power. 'richtfest guest start' or 'richtfest apply --node'\n"
            "starts the guest again. A highly available guest stays off until then, even if its node fails or "
            "reboots.\n",
    .outlives_session = true,
    .run = run_shutdown,
};

const struct rf_subcommand rf_cmd_guest_reboot = {
    .name = "guest reboot",
    .usage = "GUEST [--json]",
    .summary = "shut a guest down and start it again",
    .options = known,
    .help = "Waits up to five minutes for the shutdown and never cuts the power. Unlike a reboot from inside, this\n"
            "makes changed memory, cores, disks and NICs take effect.\n",
    .outlives_session = true,
    .run = run_reboot,
};
