/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest plan PROFILE: what apply would do here, and what that destroys. Writes nothing. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/cli/plan_summary.h"
#include "installer/engine/review.h"
#include "installer/engine/site.h"
#include "installer/run/artefacts.h"
#include "installer/run/inputs.h"

#define SAMPLE_MACHINE "tests/machines/musterkunde-blank.json"

struct options {
    const char *machine, *medium;
};

static void suggest_machine(const struct options *options, const rf_machine *machine)
{
    rf_autofree char *installed = rf_installed_path("../doc/richtfest/" SAMPLE_MACHINE);
    if (!options->machine && machine->environment == RF_ENV_OTHER)
        fprintf(
            stderr,
            "note: this plan is for the machine that you are on. For a server, save its `richtfest inventory` and add\n"
            "      --machine FILE; to try a profile, add --machine %s\n",
            installed ?: SAMPLE_MACHINE);
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_artefacts_warn_no_medium(options->medium);

    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoreview struct rf_review review = {0};
    if (rf_read_profile(call->words[0], &profile, &problems, err) < 0 || problems.count)
        return rf_call_refuse(call, &problems, RF_BAD_PROFILE);
    const enum rf_code code = rf_review_make(&review, profile, options->machine, options->medium, &problems, err);
    if (code != RF_OK) {
        const int status = rf_call_refuse(call, &problems, code);
        if (review.profile && code == RF_BAD_MACHINE)
            suggest_machine(options, review.machine);
        return status;
    }
    rf_autofree char *warnings = rf_review_warnings(&review);
    fputs(warnings ?: "", stderr);
    if (call->json)
        return rf_call_print(call, rf_review_json(&review), NULL);

    rf_autofree char *text = rf_review_text(&review);
    rf_autofree char *summary = rf_plan_summary(review.profile, review.machine->environment == RF_ENV_NODE);
    rf_autofree char *waiting = rf_artefacts_waiting_text(review.profile, review.artefacts, review.machine->node);
    printf("%s%s%s", text, summary ? "\n" : "", summary ?: "");
    if (waiting && *waiting)
        printf("\nNot available yet:\n%s", waiting);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_plan = {
    RF_COMMAND("plan", "PROFILE [--machine FILE] [--medium DIR] [--json]", run),
    .summary = "print the steps needed to apply a profile, without changing anything",
    .help = "On a node, it first lists every value that differs from the stored profile, with its effect.\n"
            "Exit status 1: the profile is invalid.\n"
            "Exit status 2: the machine is unsuitable or a disk holds foreign data; all reasons are listed.\n",
    RF_OPTIONS(
        RF_TEXT(machine, "machine", "FILE", "plan for a machine recorded by `richtfest inventory` instead of this one"),
        RF_TEXT(medium, "medium", "DIR",
                "report the artefacts missing from the ISO mounted at DIR (default: the running ISO)"),
        RF_OPTION_JSON("print the plan as a JSON array, or a failure as an object with \"errors\"")),
    .words = {1, 1, "expected one profile"},
    .effects = RF_READS_NODE | RF_USES_FILES,
};
