/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile flatten. */
#include "installer/cli/frame.h"

static int run(struct rf_call *call, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_profile_load(call->words[0], &profile, &problems, err) < 0)
        return -1;
    if (!profile)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    fputs(profile->text, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_profile_flatten = {
    RF_COMMAND("profile flatten", "PROFILE", run),
    .summary = "print a profile with its includes resolved",
    .help = "A node receives this text, and a signature covers it. A profile without `include` is printed unchanged.\n",
    .words = {1, 1, "expected one profile"},
    .effects = RF_USES_FILES,
};
