/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest inventory: this machine as JSON, the format that `plan --machine` reads. */
#include "installer/cli/frame.h"
#include "installer/run/inputs.h"

static int run(struct rf_call *call, rf_error **err)
{
    (void)call;
    rf_automachine rf_machine *machine = NULL;
    if (rf_read_machine(NULL, &machine, err) < 0)
        return -1;
    rf_print_json(rf_machine_to_json(machine));
    return RF_OK;
}

const struct rf_subcommand rf_cmd_inventory = {
    RF_COMMAND("inventory", "[--json]", run),
    .summary = "describe this machine as JSON (disks, signatures, memory, network)",
    .help =
        "Changes nothing. Run it as root so that it can open the disks. Save the output to plan on another machine:\n"
        "  richtfest inventory >machine.json\n"
        "  richtfest plan PROFILE --machine machine.json\n",
    RF_ONLY_JSON("print JSON, which is also the default"),
    .effects = RF_READS_NODE,
};
