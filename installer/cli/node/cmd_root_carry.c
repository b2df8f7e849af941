/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root carry: what richtfest-carry.service runs before libvirt starts and after it has stopped. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/boot/guest_state.h"
#include "installer/cli/root_command.h"
#include "installer/cli/subcommand.h"
#include "installer/run/cmdline.h"
#include "installer/status/upkeep_status.h"

struct options {
    bool shutdown;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, shutdown, "shutdown", "copy it to an older release that may boot next instead"),
    {0}};

/* libvirt depends on this command, so it needs no profile, and an ordinary boot mounts nothing. */
static int carry(bool shutdown, rf_error **err)
{
    const unsigned running = rf_running_root();
    rf_autofree char *cmdline = rf_read_line("/proc/cmdline"), *trial = rf_cmdline_value(cmdline ?: "", RF_TRIAL_WORD);
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoroots rf_roots *roots = NULL;
    if (rf_node_check(err) < 0)
        return -1;
    const unsigned holder = rf_guest_state_holder("");
    if (!running)
        return 0;
    if (!shutdown && !trial && (!holder || holder == running))
        return rf_guest_state_fetch(runner, RF_ROOTS_TOP, "", &(rf_roots){.running = running}, err);
    if (rf_roots_enter(runner, err) < 0 || rf_roots_read(RF_ROOTS_TOP, running, &roots, err) < 0)
        return -1;
    return (shutdown ? rf_guest_state_leave : rf_guest_state_fetch)(runner, RF_ROOTS_TOP, "", roots, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return carry(options.shutdown, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_carry = {
    .name = "root carry",
    .usage = "[--shutdown]",
    .summary = "fetch libvirt's state from the boot environment that ran before",
    .options = known,
    .hidden = true,
    .run = run,
};
