/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest unlock: opens the encrypted array of the guests' disks. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "installer/engine/encryption.h"
#include "installer/status/disks.h"
#include "raid/volume/luks.h"

struct options {
    bool unattended;
};

static int unlock(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autolayout rf_layout *layout = NULL;
    struct rf_step_env env = {.runner = rf_call_runner(call)};
    /* at boot it may be a moment late, and would look as if nothing were encrypted */
    if (rf_wait_devices(&env, RF_ARGV(RF_DATA_DEVICE), err) < 0)
        return -1;
    rf_automachine rf_machine *machine = rf_disks_of_node();
    if (rf_encryption_layout(call->node.profile, machine, &layout, err) < 0)
        return -1;
    if (!layout) {
        puts("This node has no encrypted storage.");
        return 0;
    }
    const bool asks = !options->unattended && !rf_luks_is_open("", &layout->encryption);
    rf_autosecret char *key = asks ? rf_ask_secret("Recovery key: ") : NULL;
    if (key && !*key)
        return rf_fail(err, RF_USAGE, "no recovery key was given on standard input");
    if (rf_encryption_unlock(&env, layout, key, err) < 0)
        return -1;
    printf("%s is unlocked; the waiting guests are starting (see `richtfest status`).\n", layout->encryption.array);
    return 0;
}

const struct rf_subcommand rf_cmd_unlock = {
    RF_COMMAND("unlock", "[--unattended]", unlock),
    .summary = "unlock the node's encrypted storage with the recovery key from standard input",
    .help =
        "'richtfest secrets show storage/data' prints the encrypted recovery key; decrypt it on your own machine with\n"
        "'age -d -i ~/.ssh/id_ed25519'. A key typed at the prompt is not echoed.\n"
        "The node's next run replaces keys that no longer work, for example after a TPM change.\n"
        "Exit status 0: the storage is unlocked.\n"
        "Exit status 2: the recovery key is required.\n"
        "Exit status 3: unlocking failed.\n",
    RF_OPTIONS(RF_FLAG(unattended, "unattended", "unlock with the TPM or Tang server set in the profile; read no key")),
    .words = {0, 0, "expected no arguments; pass the key on standard input"},
    .access = RF_ACCESS_PROFILE,
    .effects = RF_CHANGES_NODE | RF_CHANGES_POWER,
};
