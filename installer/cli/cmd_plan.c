/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest plan PROFILE: what apply would do here, and what that destroys. Writes nothing. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/cli/plan_summary.h"
#include "installer/engine/cluster_apply.h"
#include "installer/engine/delivery.h"
#include "installer/engine/site.h"
#include "installer/run/artefacts.h"
#include "installer/run/inputs.h"
#include "installer/run/keep_profile.h"

#define SAMPLE_MACHINE "tests/machines/musterkunde-blank.json"

struct options {
    const char *machine, *medium;
};

/* Of the machine that is planned for: what it says itself, or the medium that is here. One that was recorded is not this one. */
static json_t *artefacts_for(const struct options *options, const rf_machine *machine)
{
    json_t *own = json_object_get(machine->node, "artefacts");
    if (own)
        return json_incref(own);
    if (options->medium || !options->machine)
        return rf_artefacts_here(options->medium ? options->medium : RF_MEDIUM_DIR);
    return NULL;
}

static void print(const rf_plan *plan, bool json)
{
    rf_autojson json_t *list = json ? rf_plan_json(plan) : NULL;
    rf_autofree char *text = json ? rf_json_text(list) : rf_plan_text(plan);
    fputs(text, stdout);
}

/* A profile for another node is refused before its plan is made. */
static int check_node(const rf_profile *profile, rf_error **err)
{
    if (!rf_exists(RF_STATE_PROFILE))
        return 0;
    return rf_node_check(err) < 0 ? -1 : rf_profile_check_node(profile, RF_STATE_PROFILE, err);
}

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
    rf_automachine rf_machine *machine = NULL;
    rf_autosite struct rf_site *site = NULL;
    if (rf_read_profile(call->words[0], &profile, &problems, err) < 0 || problems.count)
        return rf_call_refuse(call, &problems, RF_BAD_PROFILE);
    if ((!options->machine && check_node(profile, err) < 0) || rf_read_machine(options->machine, &machine, err) < 0)
        return rf_call_refuse(call, &problems, RF_FAILED);
    const enum rf_code code = rf_delivery_check(profile, machine, time(NULL), &problems);
    if (code != RF_OK)
        return rf_call_refuse(call, &problems, code);
    rf_autoprofile rf_profile *completed = NULL;
    if (!options->machine && rf_cluster_complete_profile(profile, &completed, err) < 0)
        return rf_call_refuse(call, &problems, RF_FAILED);
    if (completed) {
        rf_profile_free(profile);
        profile = RF_STEAL(completed);
    }
    rf_autojson json_t *artefacts = artefacts_for(options, machine);
    struct rf_site_options where = {.medium = RF_MEDIUM_DIR, .target = RF_RUN_DIR "/target", .artefacts = artefacts};
    if (rf_site_new(profile, machine, &where, &site, &problems, err) < 0)
        return rf_call_refuse(call, &problems, RF_FAILED);
    if (problems.count) {
        rf_call_refuse(call, &problems, RF_BAD_MACHINE);
        suggest_machine(options, machine);
        return RF_BAD_MACHINE;
    }
    if (rf_site_warnings(site))
        fprintf(stderr, "%s\n", rf_site_warnings(site));
    if (rf_site_disks(site)) /* as apply says it, and goes on */
        fprintf(stderr, "this node no longer matches its profile:\n%s\n", rf_site_disks(site));
    print(rf_site_plan(site), call->json);
    rf_autofree char *summary = call->json ? NULL : rf_plan_summary(profile, machine->environment == RF_ENV_NODE);
    if (summary)
        printf("\n%s", summary);
    rf_autofree char *waiting = call->json ? NULL : rf_artefacts_waiting_text(profile, artefacts, machine->node);
    if (waiting && *waiting)
        printf("\nNot available yet:\n%s", waiting);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_plan = {
    RF_COMMAND("plan", "PROFILE [--machine FILE] [--medium DIR] [--json]", run),
    .summary = "print the steps needed to apply a profile, without changing anything",
    .help = "Exit status 1: the profile is invalid.\n"
            "Exit status 2: the machine is unsuitable or a disk holds foreign data; all reasons are listed.\n",
    RF_OPTIONS(
        RF_TEXT(machine, "machine", "FILE", "plan for a machine recorded by `richtfest inventory` instead of this one"),
        RF_TEXT(medium, "medium", "DIR",
                "report the artefacts missing from the ISO mounted at DIR (default: the running ISO)"),
        RF_OPTION_JSON("print the plan as a JSON array, or a failure as an object with \"errors\"")),
    .words = {1, 1, "expected one profile"},
    .effects = RF_READS_NODE | RF_USES_FILES,
};
