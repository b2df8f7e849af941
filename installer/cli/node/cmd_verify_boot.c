/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest verify-boot: proves from the bytes on the disks that each of them boots the node alone. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/command.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/engine/verify_boot.h"
#include "installer/run/inputs.h"
#include "installer/run/node_lock.h"

struct options {
    bool json, mend;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, mend, "repair",
                   "repair boot loaders that differ from the node's installed packages"),
    RF_OPTION_FLAG(struct options, mend, "mend", "same as --repair"),
    RF_OPTION_FLAG(struct options, json, "json", "print the result as JSON"),
    {0}};

static int verify(const struct options *options, json_t **ret_disks, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autoproblems rf_problems others = {0}; /* loaders have nothing to do with them */
    rf_autoprofile rf_profile *profile = NULL;
    rf_automachine rf_machine *machine = NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoevents rf_events *events = rf_events_new("verify-boot");
    struct rf_step_env env = {.runner = runner, .events = events};
    if (rf_node_check(err) < 0 ||
        (options->mend && rf_node_lock(RF_RUN_DIR, "richtfest verify-boot --repair", &lock, NULL, err) < 0) ||
        rf_node_profile(&profile, &others, err) < 0 || rf_read_machine(NULL, &machine, err) < 0)
        return -1;
    return rf_verify_boot(&env, profile, machine, options->mend, ret_disks, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autojson json_t *disks = NULL;
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (verify(&options, &disks, &error) < 0)
        return rf_say_error(error);
    rf_autofree char *text = options.json ? rf_json_text(disks) : rf_verify_boot_text(disks);
    fputs(text, stdout);
    return rf_verify_boot_all(disks) ? RF_OK : RF_FAILED;
}

const struct rf_subcommand rf_cmd_verify_boot = {
    .name = "verify-boot",
    .usage = "[--repair] [--json]",
    .summary = "verify that each disk of the node can boot on its own, by BIOS and UEFI",
    .options = known,
    .help = "Missing disks are not listed; see 'richtfest status'.\n"
            "Upgrading the shim or GRUB package runs this command with --repair automatically.\n"
            "Exit status 3: at least one disk cannot boot on its own.\n",
    .run = run,
};
