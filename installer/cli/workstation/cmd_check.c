/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest check PROFILE: every problem, with its position. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/subcommand.h"
#include "installer/run/artefacts.h"
#include "installer/run/inputs.h"
#include "postinstall/model/capacity.h"

struct options {
    const char *medium;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, medium, "medium", "DIR",
                   "report the artefacts missing from the ISO mounted at DIR (default: the running ISO)"),
    {0}};

static void add_publish_warnings(const rf_node_model *model, rf_problems *warnings)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const struct rf_recipe_publish *publish = &guest->recipe->publish;
        if (!guest->published || !publish->warning)
            continue;
        rf_autofree char *key = rf_format("guests[%zu].settings.%s", i, publish->host);
        rf_profile_problem(model->profile, warnings, key, "%s is published as %s: %s", guest->asked->name,
                           guest->published, publish->warning);
    }
}

/* An installation refuses guests that do not fit; on a machine that has more than the profile asks for they may. */
static void print_warnings(const rf_profile *profile)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, NULL, &problems);
    if (model) {
        rf_capacity_check_required(model, &problems);
        add_publish_warnings(model, &problems);
    }
    rf_autofree char *text = rf_warnings_text(&problems);
    fputs(text, stderr);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.medium = RF_MEDIUM_DIR};
    char **words;
    int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1 || !*words[0])
        return rf_say_usage(self, count < 2 ? "expected a profile" : "expected only one profile");
    rf_autoprofile rf_profile *profile = NULL;
    int code = rf_command_profile(words[0], false, &profile);
    if (code != RF_OK)
        return code;
    printf("%s: valid; node %s with %zu guest%s\n", words[0], profile->node.id, profile->guests_count,
           profile->guests_count == 1 ? "" : "s");
    print_warnings(profile);
    rf_autojson json_t *artefacts = rf_artefacts_here(options.medium);
    rf_autofree char *waiting = rf_artefacts_waiting_text(profile, artefacts, NULL);
    fputs(waiting, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_check = {
    .name = "check",
    .usage = "PROFILE [--medium DIR]",
    .summary = "validate a profile and report each problem with its position",
    .options = known,
    .help =
        "PROFILE is a file, or - for standard input. With an ISO or on a node, missing artefacts are reported too.\n"
        "Warnings are printed if the guests need more resources than `requires` specifies, or if a published\n"
        "application has known vulnerabilities.\n"
        "Exit status 0: the profile is valid.\n"
        "Exit status 1: the profile is invalid.\n",
    .run = run,
};
