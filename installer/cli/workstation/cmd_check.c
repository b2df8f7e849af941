/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest check PROFILE: every problem, with its position. */
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "image/medium/certificates.h"
#include "image/medium/signers.h"
#include "installer/cli/frame.h"
#include "installer/engine/delivery.h"
#include "installer/fleet/conflicts.h"
#include "installer/run/application_warnings.h"
#include "installer/run/artefacts.h"
#include "installer/run/deprecated.h"
#include "installer/run/inputs.h"
#include "installer/run/warnings.h"
#include "postinstall/model/capacity.h"

#include <string.h>

struct options {
    const char *medium, *data, *signers, *signature;
    bool json;
    const json_t *pins; /* those in `data` */
};

/* An installation refuses guests that do not fit; on a machine that has more than the profile asks for they may. */
static void find_warnings(const rf_profile *profile, const json_t *artefacts, const json_t *pins, rf_problems *warnings)
{
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, NULL, warnings);
    if (model) {
        rf_capacity_check_required(model, warnings);
        if (pins)
            rf_pin_warnings(model, pins, time(NULL), warnings);
        else
            rf_application_warnings(model, artefacts, time(NULL), warnings);
        rf_check_warnings(model, warnings);
    }
    if (!rf_exists(RF_STATE_PROFILE))
        rf_delivery_check_expiry(profile, time(NULL), warnings);
}

struct verdict {
    rf_profile *profile;
    rf_problems errors, warnings;
    char *signer, *waiting;
};

static void clear(struct verdict *verdict)
{
    rf_profile_free(verdict->profile);
    rf_problems_clear(&verdict->errors);
    rf_problems_clear(&verdict->warnings);
    free(verdict->signer);
    free(verdict->waiting);
}

static int check_signature(const char *path, const struct options *options, struct verdict *verdict, rf_error **err)
{
    rf_autosecret char *given = NULL;
    rf_autofree char *signers = NULL, *signature = NULL;
    const char *text = verdict->profile->text;
    if (rf_read_file(options->signers, RF_CA_MAX, &given, NULL, err) < 0 || rf_signers_parse(given, &signers, err) < 0)
        return rf_wrap(err, "--allowed-signers %s", options->signers);
    if (rf_delivery_read_signature(path, options->signature, &signature, err) < 0 ||
        rf_signers_verify(signers, text, strlen(text), signature, &verdict->signer, err) < 0)
        return rf_wrap(err, "%s", path);
    return 0;
}

/* Returns the exit code; the reasons for a failure are printed, and kept in `errors`. */
static int judge(const char *path, const struct options *options, struct verdict *verdict)
{
    rf_error *error = NULL;
    if (rf_read_profile(path, &verdict->profile, &verdict->errors, &error) < 0 ||
        (verdict->profile && options->signers && check_signature(path, options, verdict, &error) < 0)) {
        rf_problem_from_error(&verdict->errors, error);
        return rf_say_error(error);
    }
    if (verdict->profile)
        rf_deprecated_overlaps(verdict->profile, &verdict->errors);
    if (verdict->errors.count) {
        rf_profile_free(RF_STEAL(verdict->profile));
        return rf_say_problems(&verdict->errors, RF_BAD_PROFILE);
    }
    rf_autojson json_t *artefacts = rf_artefacts_here(options->medium ?: RF_MEDIUM_DIR);
    find_warnings(verdict->profile, artefacts, options->pins, &verdict->warnings);
    verdict->waiting = rf_artefacts_waiting_text(verdict->profile, artefacts, NULL);
    return RF_OK;
}

static json_t *as_json(const struct verdict *verdict)
{
    const rf_profile *profile = verdict->errors.count ? NULL : verdict->profile;
    json_t *guests = json_array(), *waiting = json_array();
    for (size_t i = 0; profile && i < profile->guests_count; i++)
        json_array_append_new(guests, json_string(profile->guests[i].name));
    rf_autofree char *lines = rf_strdup(verdict->waiting);
    for (char *rest = lines, *line; (line = strsep(&rest, "\n"));)
        if (*line)
            json_array_append_new(waiting, rf_json_lossy(line + strspn(line, " ")));
    return json_pack("{s:b,s:o,s:o,s:s?,s:o,s:s?,s:o}", "valid", profile != NULL, "errors",
                     rf_problems_json(&verdict->errors), "warnings", rf_problems_json(&verdict->warnings), "node",
                     profile ? profile->node.id : NULL, "guests", guests, "signer", verdict->signer, "waiting",
                     waiting);
}

static void print_text(const char *path, const struct verdict *verdict)
{
    const rf_profile *profile = verdict->profile;
    printf("%s: valid; node %s with %zu guest%s%s%s\n", path, profile->node.id, profile->guests_count,
           profile->guests_count == 1 ? "" : "s", verdict->signer ? "; signed by " : "",
           verdict->signer ? verdict->signer : "");
    rf_autofree char *warnings = rf_warnings_text(&verdict->warnings);
    fputs(warnings, stderr);
    fputs(verdict->waiting, stdout);
}

static int check(const char *path, const struct options *options, struct rf_conflicts *conflicts, json_t *results)
{
    RF_CLEANUP(clear) struct verdict verdict = {0};
    const int code = judge(path, options, &verdict);
    if (code == RF_OK)
        rf_conflicts_add(conflicts, verdict.profile, &verdict.warnings);
    json_array_append_new(results, as_json(&verdict));
    if (!options->json && code == RF_OK)
        print_text(path, &verdict);
    return code;
}

static int run(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    if (!*call->words[0])
        return rf_wrong_words(call);
    if (options->signature && call->count > 1)
        return rf_usage(call, "--signature is for one profile");
    if (options->signature && !options->signers)
        return rf_usage(call, "--signature requires --allowed-signers");
    if (options->data && options->medium)
        return rf_usage(call, "--data excludes --medium");
    rf_autojson json_t *pins = options->data ? rf_application_pins(options->data, err) : NULL;
    rf_autofree char *why = rf_error_text(*err);
    if (why)
        return rf_usage(call, "--data: %s", why);
    options->pins = pins;
    rf_artefacts_warn_no_medium(options->medium);
    rf_autojson json_t *results = json_array();
    RF_CLEANUP(rf_conflicts_clear) struct rf_conflicts conflicts = {0};
    int code = RF_OK;
    for (int i = 0; i < call->count; i++) {
        if (call->count > 1 && rf_profile_is_shared_file(call->words[i])) {
            fprintf(stderr, "%s: skipped; a shared file is checked with the profiles that include it\n",
                    call->words[i]);
            continue;
        }
        const int own = check(call->words[i], options, &conflicts, results);
        if (own != RF_OK)
            code = own;
        if (call->count > 1)
            json_object_set_new(json_array_get(results, json_array_size(results) - 1), "file",
                                rf_json_lossy(call->words[i]));
    }
    if (call->json)
        rf_print_json(json_incref(call->count > 1 ? results : json_array_get(results, 0)));
    return json_array_size(results) ? code : RF_BAD_PROFILE;
}

const struct rf_subcommand rf_cmd_check = {
    RF_COMMAND("check", "PROFILE… [--medium DIR | --data DIR] [--allowed-signers FILE [--signature FILE]] [--json]",
               run),
    .summary = "validate profiles and report each problem with its position",
    .help =
        "PROFILE is a file, or - for standard input. With an ISO or on a node, missing artefacts are reported too.\n"
        "With several profiles, --json prints an array, and shared files (without `richtfest: 1`) are skipped.\n"
        "Warnings are printed for the example key, for settings without effect, if the guests need more resources\n"
        "than `requires` specifies, or if a published application has known vulnerabilities.\n"
        "Exit status 0: the profile is valid.\n"
        "Exit status 1: the profile or its signature is invalid.\n",
    RF_OPTIONS(RF_TEXT(medium, "medium", "DIR",
                       "report the artefacts missing from the ISO mounted at DIR (default: the running ISO)"),
               RF_TEXT(data, "data", "DIR", "check the application versions pinned in DIR"),
               RF_TEXT(signers, "allowed-signers", "FILE", "require a signature by one of these SSH keys"),
               RF_TEXT(signature, "signature", "FILE", "read the signature from FILE (default: PROFILE.sig)"),
               RF_FLAG(json, "json", "print the result, errors and warnings as JSON")),
    .words = {1, RF_MANY, "expected a profile"},
    .effects = RF_USES_FILES,
};
