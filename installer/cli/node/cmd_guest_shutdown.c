/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest shutdown. */
#include "base/core/memory.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/ha/power.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/placement.h"

enum { SHUTDOWN_SECONDS = 300 };

struct options {
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print the result as a JSON event"),
    {0}};

static int power_off(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_placement_of(model, name) == RF_GUEST_HA)
        return rf_ha_shut_down(model, runner, name, SHUTDOWN_SECONDS, err);
    const int off = rf_domain_shut_down(model->libvirt, name, SHUTDOWN_SECONDS, err);
    if (off == 0)
        return rf_fail(err, RF_FAILED, "%s is still running after %d s; 'sudo virsh destroy %s' cuts its power", name,
                       SHUTDOWN_SECONDS, name);
    return off;
}

static int shut_down(const char *name, bool json, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open_alone(&node, "richtfest guest shutdown", err) < 0)
        return -1;
    if (!rf_node_guest_named(node.model, name))
        return rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; 'richtfest guest list' lists the guests",
                       name);
    if (rf_placement_refuse(node.model, name, RF_PLACEMENT_UNSURE, err) < 0 || power_off(node.model, name, err) < 0)
        return -1;
    rf_autofree char *message = rf_format("%s is shut down", name);
    rf_guest_result(node.profile, "shutdown", name, message, json);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    return shut_down(words[0], options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_shutdown = {
    .name = "guest shutdown",
    .usage = "GUEST [--json]",
    .summary = "shut a guest down and wait until it is off",
    .options = known,
    .help = "Waits up to five minutes and never cuts the power. 'richtfest apply --node' starts the guest again.\n"
            "A highly available guest stays off until then, even if its node fails or reboots.\n",
    .run = run,
};
