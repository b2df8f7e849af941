/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest directory login. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/guest/existing_domain.h"
#include "postinstall/model/directories.h"
#include "postinstall/office/login.h"

static int log_in(const char *name, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    const struct rf_node_guest *controller = rf_directory_named(node.model, name);
    if (!controller)
        return rf_fail(err, RF_BAD_PROFILE, "the profile's `directories` has no '%s'; add it and apply first", name);
    rf_autofree char *prompt = rf_format("Password of %s@%s: ", controller->existing->user, controller->zone);
    rf_autofree char *file = rf_existing_login_file(controller);
    rf_autojson json_t *account = rf_existing_account(controller);
    rf_autosecret char *password = rf_ask_secret(prompt);
    if (rf_existing_test_login(runner, controller, password, err) < 0 ||
        rf_login_set(node.model, runner, file, account, password, err) < 0)
        return rf_wrap(err, "the password was not stored");
    puts("Stored. Run 'sudo richtfest apply --node', then 'sudo richtfest state export'.");
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected the name of an entry of `directories`");
    return log_in(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_directory_login = {
    .name = "directory login",
    .usage = "NAME",
    .summary = "store the password with which guests are added to an existing Active Directory",
    .help = "Reads it from the terminal or standard input, and tests it. It applies only to the entry's current\n"
            "`server`, `ca` and `user`. Cluster members share it; no guest gets it.\n",
    .run = run,
};
