/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile set. */
#include "installer/cli/edit/edit_command.h"

static int make(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err)
{
    (void)profile;
    return rf_edit_words(edits, "", call->words, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    return rf_edit_run(call, make, NULL, err);
}

const struct rf_subcommand rf_cmd_profile_set = {
    RF_OPERATION("profile set", "KEY=VALUE… " RF_EDIT_USAGE, run),
    .summary = "change values of the profile",
    .help =
        "Brackets name a list's entry, as in 'access.vpn.peers[laptop].user=anna'.\n" RF_EDIT_VALUES_HELP RF_EDIT_HELP,
    RF_OPTIONS_OF(struct rf_edit_options, RF_EDIT_OPTIONS),
    .words = {1, RF_MANY, "expected KEY=VALUE"},
    RF_EDIT_ROW,
};
