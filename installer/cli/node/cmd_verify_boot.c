/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest verify-boot: proves from the bytes on the disks that each of them boots the node alone. */
#include "base/core/json.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/engine/verify_boot.h"
#include "installer/run/inputs.h"
#include "installer/run/node_lock.h"

struct options {
    bool mend;
};

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autoproblems rf_problems others = {0}; /* loaders have nothing to do with them */
    rf_automachine rf_machine *machine = NULL;
    rf_autojson json_t *disks = NULL;
    rf_autoevents rf_events *events = rf_events_new("verify-boot");
    struct rf_step_env env = {.runner = rf_call_runner(call), .events = events};
    if ((options->mend &&
         rf_node_lock(RF_RUN_DIR, "richtfest verify-boot --repair", &call->node.lock, NULL, err) < 0) ||
        rf_node_profile(&call->node.profile, &others, err) < 0 || rf_read_machine(NULL, &machine, err) < 0 ||
        rf_verify_boot(&env, call->node.profile, machine, options->mend, &disks, err) < 0)
        return -1;
    rf_autofree char *text = call->json ? rf_json_text(disks) : rf_verify_boot_text(disks);
    fputs(text, stdout);
    return rf_verify_boot_all(disks) ? RF_OK : RF_FAILED;
}

const struct rf_subcommand rf_cmd_verify_boot = {
    RF_COMMAND("verify-boot", "[--repair] [--json]", run),
    .summary = "verify that each disk of the node can boot on its own, by BIOS and UEFI",
    .help = "Missing disks are not listed; see 'richtfest status'.\n"
            "Upgrading the shim or GRUB package runs this command with --repair automatically.\n"
            "Exit status 3: at least one disk cannot boot on its own.\n",
    RF_OPTIONS(RF_FLAG(mend, "repair", "repair boot loaders that differ from the node's installed packages",
                       .effects = RF_CHANGES_NODE),
               RF_FLAG(mend, "mend", "same as --repair"), RF_OPTION_JSON("print the result as JSON")),
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE,
};
