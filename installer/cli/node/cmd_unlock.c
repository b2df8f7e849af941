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
                   "by a service: by the TPM or the Tang server, as the profile says; no key is read"),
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
        puts("Nothing of this node is encrypted.");
        return 0;
    }
    const bool asks = !options->unattended && !rf_luks_is_open("", &layout->encryption);
    rf_autosecret char *key = asks ? rf_ask_secret("Recovery key: ") : NULL;
    if (key && !*key)
        return rf_fail(err, RF_USAGE, "no key came by standard input");
    if (rf_encryption_unlock(&env, layout, key, err) < 0)
        return -1;
    printf("%s is open; guests that waited for it are started now (`richtfest status`).\n", layout->encryption.array);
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
        return rf_say_usage(self, "it takes no word; the key comes by standard input");
    if (rf_node_profile(&profile, &others, &error) < 0 || unlock(&options, profile, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_unlock = {
    .name = "unlock",
    .usage = "[--unattended]",
    .summary = "on the node: opens the encrypted disks of the guests with the recovery key, from standard input",
    .options = known,
    .help = "'richtfest secrets show storage/data' prints that key, encrypted; 'age -d -i ~/.ssh/id_ed25519' reads it, "
            "on the\n"
            "machine that has yours. Who types it here does not see it.\n"
            "The next run of the node gives it new keys where the old ones do not work any more (another TPM).\n"
            "0: open. 2: a person has to bring the key. 3: it did not work.\n",
    .run = run,
};
