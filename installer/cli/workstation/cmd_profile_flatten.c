/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile flatten. */
#include "installer/cli/subcommand.h"

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one profile");
    if (rf_profile_load(words[0], &profile, &problems, &error) < 0)
        return rf_say_error(error);
    if (!profile)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    fputs(profile->text, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_profile_flatten = {
    .name = "profile flatten",
    .usage = "PROFILE",
    .summary = "print a profile with its includes resolved",
    .help = "A node receives this text, and a signature covers it. A profile without `include` is printed unchanged.\n",
    .run = run,
};
