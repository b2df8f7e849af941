/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest inventory: this machine as JSON, the format that `plan --machine` reads. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/run/inputs.h"

struct options {
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print JSON, which is also the default"),
    {0}};

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    rf_automachine rf_machine *machine = NULL;
    rf_error *error = NULL;
    if (rf_read_machine(NULL, &machine, &error) < 0)
        return rf_say_error(error);
    rf_autojson json_t *json = rf_machine_to_json(machine);
    rf_autofree char *text = rf_json_text(json);
    fputs(text, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_inventory = {
    .name = "inventory",
    .usage = "[--json]",
    .options = known,
    .summary = "describe this machine as JSON (disks, signatures, memory, network)",
    .help =
        "Changes nothing. Run it as root so that it can open the disks. Save the output to plan on another machine:\n"
        "  richtfest inventory >machine.json\n"
        "  richtfest plan PROFILE --machine machine.json\n",
    .run = run,
};
