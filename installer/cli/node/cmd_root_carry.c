/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root carry: what richtfest-carry.service runs before libvirt starts and after it has stopped. */
#include "base/core/file.h"
#include "installer/boot/guest_state.h"
#include "installer/cli/frame.h"
#include "installer/cli/root_command.h"
#include "installer/run/cmdline.h"
#include "installer/status/upkeep_status.h"

struct options {
    bool shutdown;
};

/* libvirt depends on this command, so it needs no profile, and an ordinary boot mounts nothing. */
static int carry(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const unsigned running = rf_running_root();
    rf_autofree char *cmdline = rf_read_line("/proc/cmdline"), *trial = rf_cmdline_value(cmdline ?: "", RF_TRIAL_WORD);
    rf_runner *runner = rf_call_runner(call);
    rf_autoroots rf_roots *roots = NULL;
    const unsigned holder = rf_guest_state_holder("");
    if (!running)
        return 0;
    if (!options->shutdown && !trial && (!holder || holder == running))
        return rf_guest_state_fetch(runner, RF_ROOTS_TOP, "", &(rf_roots){.running = running}, err);
    if (rf_roots_enter(runner, err) < 0 || rf_roots_read(RF_ROOTS_TOP, running, &roots, err) < 0)
        return -1;
    return (options->shutdown ? rf_guest_state_leave : rf_guest_state_fetch)(runner, RF_ROOTS_TOP, "", roots, err);
}

const struct rf_subcommand rf_cmd_root_carry = {
    RF_HIDDEN_COMMAND("root carry", "[--shutdown]", carry),
    .summary = "fetch libvirt's state from the boot environment that ran before",
    RF_OPTIONS(RF_FLAG(shutdown, "shutdown", "copy it to an older release that may boot next instead")),
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_NODE,
};
