/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest drive import, status and cancel. */
#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/office/drive_report.h"
#include "installer/cli/office/user_command.h"
#include "installer/cli/prompt.h"
#include "postinstall/office/drive_import.h"

#include <string.h>

enum { MAP_MAX = 1 << 20 };

struct options {
    const char *guest, *user, *map;
    struct rf_argv exclude;
    bool dry_run, full, restore_deleted, ignore_share_permissions, all;
};

#define COMMON_OPTIONS                                                                                                 \
    RF_TEXT(guest, "guest", "GUEST", "the file server, if there are several"),                                         \
        RF_OPTION_JSON("print the result as JSON")

static const char *first_name(const json_t *request, const char *key)
{
    return json_string_value(json_array_get(json_object_get(request, key), 0));
}

static json_t *request_of(const struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *source = rf_import_source(call->words[0], err), *exclude = json_array();
    rf_autojson json_t *target = source ? rf_import_target(call->words[1], err) : NULL;
    if (!target)
        return NULL;
    for (size_t i = 0; i < options->exclude.count; i++)
        json_array_append_new(exclude, rf_json_lossy(options->exclude.words[i]));
    return json_pack("{s:s,s:O,s:O,s:o,s:O,s:b,s:b,s:b,s:b}", "action", "start", "source", source, "target", target,
                     "user", rf_json_lossy(options->user), "exclude", exclude, "dry_run", options->dry_run, "full",
                     options->full, "restore_deleted", options->restore_deleted, "ignore_share_permissions",
                     options->ignore_share_permissions);
}

static int check_import(struct rf_call *call)
{
    const struct options *options = call->options;
    if (!options->user)
        return rf_usage(call, "name an administrator of the old server with --user 'DOMAIN\\NAME'");
    if (strchr(options->user, '%'))
        return rf_usage(call, "--user takes no password; the command asks for it");
    rf_autojson json_t *request = request_of(call, &call->error);
    return request ? 0 : -1;
}

static int add_map(json_t *request, const char *path, rf_error **err)
{
    rf_autofree char *bytes = NULL;
    size_t size;
    if (rf_read_file(path, MAP_MAX, &bytes, &size, err) < 0)
        return -1;
    rf_autofree char *encoded = rf_base64_encode(bytes, size);
    return json_object_set_new(request, "map", json_string(encoded));
}

static int add_password(json_t *request, const char *user, rf_error **err)
{
    rf_autofree char *prompt = rf_format("Password of %s: ", user);
    rf_autosecret char *password = rf_ask_secret(prompt);
    if (json_object_set_new(request, "password", json_string(password)) < 0)
        return rf_fail(err, RF_USAGE, "the password is not UTF-8");
    return 0;
}

/* The exit status for an import that has ended, or still runs. */
static int outcome(const json_t *status, rf_error **err)
{
    const char *error = rf_json_string(status, "error");
    if (rf_json_is(status, "state", "done") || rf_json_is(status, "state", "running"))
        return RF_OK;
    if (rf_json_is(status, "state", "refused"))
        return rf_fail(err, RF_BAD_MACHINE, "%s", error ?: "refused");
    if (rf_json_true(status, "dry_run") && !error && rf_json_is(status, "state", "failed"))
        return rf_fail(err, RF_FAILED, "the import would be incomplete; see \"Not copied\"");
    if (error)
        return rf_fail(err, RF_FAILED, "%s; the same command continues the import", error);
    return rf_fail(err, RF_FAILED, "the import is incomplete; the same command copies what is missing");
}

static void show_progress(const json_t *status)
{
    static bool explained;
    if (!explained)
        fputs("The guest continues if this command ends. See 'richtfest drive status' and 'richtfest drive cancel'.\n",
              stderr);
    explained = true;
    rf_drive_print_progress(status);
}

static int import(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *request = request_of(call, err);
    const struct rf_node_guest *guest =
        request ? rf_import_server(call->node.model, options->guest, first_name(request, "target"), err) : NULL;
    if (!guest || rf_import_check_route(guest, first_name(request, "source"), err) < 0 ||
        (options->map && add_map(request, options->map, err) < 0) || add_password(request, options->user, err) < 0)
        return -1;
    json_t *started = rf_import_call(guest, RF_STEAL(request), err);
    rf_autojson json_t *status = started ? rf_import_wait(guest, started, show_progress, err) : NULL;
    if (!status)
        return -1;
    if (call->json || !rf_json_is(status, "state", "refused"))
        rf_call_print(call, json_incref(status), rf_drive_print_report);
    return outcome(status, err);
}

static json_t *all_findings(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *all = json_array();
    for (json_int_t from = 0, next = 0; from >= 0; from = next > from ? next : -1) {
        rf_autojson json_t *page =
            rf_import_call(guest, json_pack("{s:s,s:I}", "action", "findings", "from", from), err);
        if (!page)
            return NULL;
        json_array_extend(all, json_object_get(page, "findings"));
        next = rf_json_integer(page, "next", 0);
    }
    return RF_STEAL(all);
}

static int show_status(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_node_guest *guest = rf_import_server(call->node.model, options->guest, NULL, err);
    rf_autojson json_t *status = guest ? rf_import_call(guest, json_pack("{s:s}", "action", "status"), err) : NULL;
    if (!status)
        return -1;
    if (!json_object_size(status))
        return rf_fail(err, RF_BAD_MACHINE, "no import has run in %s", guest->asked->name);
    if (options->all)
        return rf_call_print(call, all_findings(guest, err), rf_drive_print_findings);
    rf_call_print(call, json_incref(status), rf_drive_print_report);
    return outcome(status, err);
}

static void print_cancelled(const json_t *result)
{
    rf_autofree char *targets = rf_user_joined(json_object_get(result, "incomplete"));
    puts(rf_json_true(result, "stopped") ? "The import is stopped." : "No import is running.");
    if (*targets)
        rf_user_print(stdout, "These stay incomplete, without a warning: %s", targets);
}

static int cancel(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_node_guest *guest = rf_import_server(call->node.model, options->guest, NULL, err);
    json_t *result = guest ? rf_import_call(guest, json_pack("{s:s}", "action", "cancel"), err) : NULL;
    if (result)
        rf_import_refresh_warning(guest);
    return rf_call_print(call, result, print_cancelled);
}

const struct rf_subcommand rf_cmd_drive_import = {
    RF_COMMAND("drive import", "--user NAME [OPTION…] //SERVER/SHARE[/FOLDER] DRIVE[/FOLDER]", import),
    .summary = "copy a share of an old server, with its permissions, into a drive or the homes",
    .help = "Reads the password from the terminal or standard input, and does not store it. With the drive Home, each\n"
            "folder of the share goes to the user of that name; Home/USER fills one home. Repeat the command to\n"
            "resume, or to copy the changes. It never writes to the old server, or overwrites what was changed here.\n"
            "Exit status 2: the import did not start. 3: files are locked, unreadable or do not fit.\n",
    RF_OPTIONS(RF_ONCE(user, "user", "NAME", "an administrator of the old server, as 'DOMAIN\\NAME'"),
               RF_FLAG(dry_run, "dry-run", "show the size, the quota needed and all differences, and copy nothing"),
               RF_ONCE(map, "map", "FILE", "lines OLD = NEW for accounts and homes whose names differ",
                       .effects = RF_USES_FILES),
               RF_OPTION_LIST(struct options, exclude, "exclude", "PATTERN",
                              "skip a name such as '*.bak', or a path such as /Old; may be repeated"),
               RF_FLAG(full, "full", "also compare the permissions and streams of unchanged files"),
               RF_FLAG(restore_deleted, "restore-deleted", "copy again what was deleted or moved on the new drive"),
               RF_FLAG(ignore_share_permissions, "ignore-share-permissions",
                       "copy although the drive admits users whom the old share refuses"),
               COMMON_OPTIONS),
    .words = {2, 2, "expected the old share and the drive"},
    .check = check_import,
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_GUEST | RF_READS_GUEST,
    .takes_secret = true,
};

const struct rf_subcommand rf_cmd_drive_status = {
    RF_COMMAND("drive status", "[--all] [--guest GUEST] [--json]", show_status),
    .summary = "show the progress or the report of the latest import",
    .help = "Without --all, the exit status is that of the import, or 0 while it runs.\n",
    RF_OPTIONS(RF_FLAG(all, "all", "list every path that the report counts"), COMMON_OPTIONS),
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_GUEST,
};

const struct rf_subcommand rf_cmd_drive_cancel = {
    RF_COMMAND("drive cancel", "[--guest GUEST] [--json]", cancel),
    .summary = "stop the import, and clear the warning about incomplete ones",
    .help = "The files that were copied stay. 'drive import' continues with the others.\n",
    RF_OPTIONS(COMMON_OPTIONS),
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_GUEST,
};
