/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest directory login. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "postinstall/guest/existing_domain.h"
#include "postinstall/model/directories.h"
#include "postinstall/office/login.h"

static int log_in(struct rf_call *call, rf_error **err)
{
    rf_runner *runner = rf_call_runner(call);
    const struct rf_node_guest *controller = rf_directory_named(call->node.model, call->words[0]);
    if (!controller)
        return rf_fail(err, RF_BAD_PROFILE, "the profile's `directories` has no '%s'; add it and apply first",
                       call->words[0]);
    rf_autofree char *prompt = rf_format("Password of %s@%s: ", controller->existing->user, controller->zone);
    rf_autofree char *file = rf_existing_login_file(controller);
    rf_autojson json_t *account = rf_existing_account(controller);
    rf_autosecret char *password = rf_ask_secret(prompt);
    if (rf_existing_test_login(runner, controller, password, err) < 0 ||
        rf_login_set(call->node.model, runner, file, account, password, err) < 0)
        return rf_wrap(err, "the password was not stored");
    puts("Stored. Run 'sudo richtfest apply --node', then 'sudo richtfest state export'.");
    return 0;
}

const struct rf_subcommand rf_cmd_directory_login = {
    RF_COMMAND("directory login", "NAME", log_in),
    .summary = "store the password with which guests are added to an existing Active Directory",
    .help = "Reads it from the terminal or standard input, and tests it. It applies only to the entry's current\n"
            "`server`, `ca` and `user`. Cluster members share it; no guest gets it.\n",
    .words = {1, 1, "expected the name of an entry of `directories`"},
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
    .takes_secret = true,
};
