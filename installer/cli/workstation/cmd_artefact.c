/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest artefact list, fetch, verify: what recipes need and Debian does not carry. */
#include "base/core/installed.h"
#include "base/core/version.h"
#include "image/builder/artefact_shelf.h"
#include "installer/cli/frame.h"

#include <string.h>

struct options {
    struct rf_image_options image;
    bool pin;
    struct rf_pin wanted;
    char **names; /* what follows the options; NULL-terminated by argv itself */
};

#define COMMON_OPTIONS                                                                                                 \
    RF_TEXT(image.cache, "cache", "DIR", "use this build cache (default: that of `richtfest image build`)"),           \
        RF_TEXT(image.artefacts, "artefacts", "DIR",                                                                   \
                "read manually supplied files from DIR (default: artefacts next to the cache)"),                       \
        RF_TEXT(image.source, "source", "DIR", "use this source tree if it is not next to the program"),               \
        RF_TEXT(image.recipes, "recipes", "DIR", "read the guest recipes from DIR"),                                   \
        RF_FLAG(image.pinned, "use-pins", "use the pinned releases instead of the latest ones"),                       \
        RF_TEXT(image.data, "data", "DIR", "read the image's data files from DIR")

static bool chosen(const struct options *options, const struct rf_artefact *artefact)
{
    for (size_t i = 0; options->names[i]; i++)
        if (strcmp(options->names[i], artefact->name) == 0)
            return true;
    return !options->names[0];
}

static int check_names(const struct options *options, const struct rf_artefacts *manifest, rf_error **err)
{
    for (size_t i = 0; options->names[i]; i++)
        if (!rf_artefact_named(manifest, options->names[i]))
            return rf_fail(err, RF_USAGE, "there is no artefact '%s' in %s", options->names[i], manifest->file);
    return 0;
}

static int open_shelf(const struct options *options, bool change, rf_artefact_shelf **ret_shelf, rf_error **err)
{
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    if (rf_artefact_shelf_open(&options->image, change, &shelf, err) < 0 ||
        check_names(options, rf_artefact_shelf_manifest(shelf), err) < 0)
        return -1;
    *ret_shelf = RF_STEAL(shelf);
    return 0;
}

static void print_json(const rf_artefact_shelf *shelf, const struct options *options)
{
    const struct rf_artefacts *manifest = rf_artefact_shelf_manifest(shelf);
    rf_autojson json_t *list = json_array();
    for (size_t i = 0; i < manifest->count; i++)
        if (chosen(options, &manifest->items[i]))
            json_array_append_new(list, rf_artefact_shelf_json(shelf, &manifest->items[i]));
    rf_print_json(RF_STEAL(list));
}

static int list(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    options->names = call->words;
    if (open_shelf(options, false, &shelf, err) < 0)
        return -1;
    if (call->json) {
        print_json(shelf, options);
        return RF_OK;
    }
    rf_runner *runner = rf_call_runner(call);
    const struct rf_artefacts *manifest = rf_artefact_shelf_manifest(shelf);
    for (size_t i = 0; i < manifest->count; i++) {
        rf_autofree char *text =
            chosen(options, &manifest->items[i]) ? rf_artefact_shelf_text(shelf, &manifest->items[i], runner) : NULL;
        fputs(text ? text : "", stdout);
    }
    return RF_OK;
}

/* Each of them, whatever becomes of the others; how many failed. */
static size_t fetch_all(rf_artefact_shelf *shelf, const struct options *options, const struct rf_session *session)
{
    const struct rf_artefacts *manifest = rf_artefact_shelf_manifest(shelf);
    size_t failed = 0;
    for (size_t i = 0; i < manifest->count; i++) {
        rf_autofree char *note = NULL;
        if (!chosen(options, &manifest->items[i]) ||
            (!options->names[0] && rf_artefact_shelf_is_optional(shelf, &manifest->items[i])))
            continue;
        failed += rf_artefact_shelf_fetch(shelf, &manifest->items[i], options->pin ? &options->wanted : NULL,
                                          session->runner, session->events, &note, NULL) < 0;
        if (note)
            rf_emit_message(session->events, RF_WAITING, "%s", note);
    }
    return failed;
}

/* Splits NAME=VERSION in place. Returns what is wrong, or NULL. */
static const char *read_pin(struct options *options)
{
    char **names = options->names, *equals = names[0] ? strchr(names[0], '=') : NULL;
    if (options->pin && !names[0])
        return "--pin requires the name of each artefact to pin";
    if (!equals && !options->wanted.sha256)
        return NULL;
    if (!options->pin || names[1])
        return "NAME=VERSION and --sha256 require --pin and a single artefact";
    if (!equals)
        return NULL;
    *equals = '\0';
    options->wanted.version = equals + 1;
    return rf_version_is_final(equals + 1) ? NULL : "expected a version such as 24.0.3 after '='";
}

static int fetch(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    options->names = call->words;
    const char *mistake = read_pin(options);
    if (mistake)
        return rf_usage(call, "%s", mistake);
    options->image.pinned |= options->pin;
    rf_autofree char *installed = options->image.source || options->image.data ? NULL : rf_installed_path("source");
    if (options->pin && installed)
        return rf_usage(call, "--pin would change the installed %s/image/data; copy that directory and pass --data DIR",
                        installed);
    if (open_shelf(options, true, &shelf, err) < 0)
        return -1;
    const struct rf_session *session = rf_call_session(call, NULL, "build");
    const int refused = options->image.pinned
                            ? 0
                            : rf_artefact_shelf_follow(shelf, options->names, session->runner, session->events, err);
    const size_t failed = refused < 0 ? 0 : fetch_all(shelf, options, session);
    if (failed && options->wanted.version)
        rf_fail(err, RF_FAILED, "cannot pin %s %s; the manifest is unchanged", options->names[0],
                options->wanted.version);
    else if (failed)
        rf_fail(err, RF_FAILED, "cannot fetch %zu of the artefacts; images built now will lack them", failed);
    else if (refused > 0)
        rf_fail(err, RF_FAILED, "refused %d of the offered releases; images built now get earlier ones", refused);
    return rf_call_end(call, *err, "all artefacts are in the cache");
}

/* -1 wrong, 0 right or nothing to look at. Appends to `results`, or prints a line if that is NULL. */
static int verify_one(rf_artefact_shelf *shelf, const struct rf_artefact *artefact, bool asked, rf_runner *runner,
                      json_t *results)
{
    rf_autofree char *note = NULL;
    rf_autoerror rf_error *error = NULL;
    const enum rf_artefact_state state = rf_artefact_look(rf_artefact_shelf_store(shelf), artefact);
    const bool cached = state == RF_ARTEFACT_READY;
    const bool valid =
        cached && rf_artefact_verify(rf_artefact_shelf_store(shelf), artefact, runner, &note, &error) == 0;
    rf_autofree char *why = rf_error_text(error);
    if (results)
        json_array_append_new(results, json_pack("{s:s,s:s,s:b,s:o}", "name", artefact->name, "state",
                                                 rf_artefact_state_name(state), "verified", valid, "message",
                                                 rf_json_lossy(!cached ? "not in the cache"
                                                               : valid ? note
                                                                       : why)));
    else if (!cached)
        printf("%-24s %s: not in the cache\n", artefact->name, rf_artefact_state_name(state));
    else if (valid)
        printf("%-24s %s\n", artefact->name, note);
    if (error)
        rf_say_error(RF_STEAL(error));
    return valid || (!cached && !asked) ? 0 : -1;
}

static int verify(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    options->names = call->words;
    if (open_shelf(options, false, &shelf, err) < 0)
        return -1;
    const struct rf_artefacts *manifest = rf_artefact_shelf_manifest(shelf);
    int code = RF_OK;
    json_t *results = call->json ? json_array() : NULL;
    for (size_t i = 0; i < manifest->count; i++)
        if (chosen(options, &manifest->items[i]) &&
            verify_one(shelf, &manifest->items[i], options->names[0] != NULL, rf_call_runner(call), results) < 0)
            code = RF_FAILED;
    if (results)
        rf_print_json(results);
    return code;
}

#define ARTEFACT_COMMAND(...)                                                                                          \
    RF_OPTIONS(COMMON_OPTIONS, __VA_ARGS__), .words.max = RF_MANY, .effects = RF_WORKSTATION_ONLY | RF_USES_FILES

const struct rf_subcommand rf_cmd_artefact_list = {
    RF_COMMAND("artefact list", "[--json] [--cache DIR] … [NAME…]", list),
    .summary = "list the non-Debian files that recipes need, and whether they are available",
    ARTEFACT_COMMAND(RF_OPTION_JSON("print all details as JSON")),
    .unaudited = true,
};

const struct rf_subcommand rf_cmd_artefact_fetch = {
    RF_OPERATION("artefact fetch",
                 "[--pin] [--artefact-mirror URL] [--artefacts DIR] [--cache DIR] … [NAME… | NAME=VERSION]", fetch),
    .summary = "download artefacts into the cache and verify their checksums or signatures",
    .help = "Exit status 3: at least one artefact could not be fetched, or a release was refused.\n",
    ARTEFACT_COMMAND(
        RF_TEXT(image.artefact_mirror, "artefact-mirror", "URL", "try URL/FILE first"),
        RF_FLAG(pin, "pin",
                "record the checksum of the current download for each NAME that has none, or for NAME=VERSION"),
        RF_TEXT(wanted.sha256, "sha256", "SUM", "with --pin, require this checksum"), RF_OPTION_EVENTS),
};

const struct rf_subcommand rf_cmd_artefact_verify = {
    RF_COMMAND("artefact verify", "[--json] [--cache DIR] … [NAME…]", verify),
    .summary = "verify the checksums of cached artefacts, and their signatures if the key is available",
    .help = "Exit status 3: an artefact failed verification, or a NAME is not in the cache.\n",
    ARTEFACT_COMMAND(RF_OPTION_JSON("print the results as JSON")),
};
