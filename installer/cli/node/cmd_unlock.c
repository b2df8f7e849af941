/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest unlock: opens the encrypted array of the guests' disks. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/encryption.h"
#include "installer/engine/on_node.h"
#include "installer/status/disks.h"
#include "raid/volume/luks.h"

#include <errno.h>
#include <string.h>

struct options {
    bool unattended;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, unattended, "unattended",
                   "unlock with the TPM or Tang server set in the profile; read no key"),
    {0}};

static int unlock(const struct options *options, const rf_profile *profile, rf_error **err)
{
    rf_autolayout rf_layout *layout = NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    /* at boot it may be a moment late, and would look as if nothing were encrypted */
    if (rf_wait_devices(&env, RF_ARGV(RF_DATA_DEVICE), err) < 0)
        return -1;
    rf_automachine rf_machine *machine = rf_disks_of_node();
    if (rf_encryption_layout(profile, machine, &layout, err) < 0)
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

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoproblems rf_problems others = {0}; /* the run that brings guests up says them */
    rf_error *error = NULL;
    char **words;
    int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count)
        return rf_say_usage(self, "expected no arguments; pass the key on standard input");
    if (rf_node_profile(&profile, &others, &error) < 0 || unlock(&options, profile, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_unlock = {
    .name = "unlock",
    .usage = "[--unattended]",
    .summary = "unlock the node's encrypted storage with the recovery key from standard input",
    .options = known,
    .help =
        "'richtfest secrets show storage/data' prints the encrypted recovery key; decrypt it on your own machine with\n"
        "'age -d -i ~/.ssh/id_ed25519'. A key typed at the prompt is not echoed.\n"
        "The node's next run replaces keys that no longer work, for example after a TPM change.\n"
        "Exit status 0: the storage is unlocked.\n"
        "Exit status 2: the recovery key is required.\n"
        "Exit status 3: unlocking failed.\n",
    .run = run,
};
