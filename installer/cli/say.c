/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The program's words to the person who typed a command. */
#include "base/core/error_prefix.h"
#include "base/core/printable.h"
#include "installer/cli/frame.h"
#include "installer/engine/engine.h"
#include "installer/run/inputs.h"

int rf_say_error(rf_error *err)
{
    rf_autofree char *text = rf_error_text(err);
    int code = rf_error_code(err);
    fprintf(stderr, RF_ERROR_PREFIX "%s\n", text ? rf_printable_lines(text) : "unknown");
    rf_error_free(err);
    return code;
}

int rf_say_problems(const rf_problems *problems, enum rf_code code)
{
    rf_autofree char *text = rf_problems_text(problems);
    fputs(rf_printable_lines(text), stderr);
    return code;
}

int rf_command_profile(struct rf_call *call, const char *path, bool install, rf_profile **ret_profile)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_error *error = NULL;
    if (rf_read_profile(path, &profile, &problems, &error) < 0) {
        rf_fail_as(&call->error, rf_error_code(error), error);
        return rf_say_error(error);
    }
    if (profile && install)
        rf_check_example_key(profile, &problems);
    if (problems.count) {
        rf_fail_problems(&call->error, RF_BAD_PROFILE, &problems);
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    }
    *ret_profile = RF_STEAL(profile);
    return RF_OK;
}
