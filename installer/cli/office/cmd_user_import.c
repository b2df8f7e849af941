/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest user import. */
#include "base/core/error_prefix.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/hangup.h"
#include "installer/cli/office/user_command.h"
#include "installer/run/audit.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/users.h"

#include <string.h>

struct import_options {
    struct rf_user_options user; /* first, for the offsets of RF_USER_OPTIONS */
    struct rf_user_file_options file;
};

static json_t *read_users(const char *path, const struct rf_user_file_options *options, rf_error **err)
{
    rf_autosecret char *bytes = NULL; /* an export may hold password hashes */
    size_t size;
    const int read = strcmp(path, "-") == 0
                         ? rf_read_fd(STDIN_FILENO, "standard input", RF_USER_FILE_MAX, &bytes, &size, err)
                         : rf_read_file(path, RF_USER_FILE_MAX, &bytes, &size, err);
    json_t *file = read < 0 ? NULL : rf_user_file_read(bytes, size, options, err);
    if (!file)
        rf_wrap(err, "cannot import %s", path);
    return file;
}

/* Each group once, in its first spelling. */
static json_t *groups_of(const json_t *users)
{
    rf_autojson json_t *seen = json_object();
    json_t *groups = json_array(), *group;
    size_t index;
    for (size_t i = 0; i < json_array_size(users); i++)
        json_array_foreach(json_object_get(json_array_get(users, i), "groups"), index, group)
        {
            if (rf_name_set_add(seen, group))
                json_array_append(groups, group);
        }
    return groups;
}

/* JSON is YAML, and needs no further quoting. */
static void print_settings(const json_t *users)
{
    rf_autojson json_t *groups = groups_of(users);
    rf_autofree char *names = json_dumps(groups, 0);
    printf("groups: %s\nusers:\n", names);
    for (size_t i = 0; i < json_array_size(users); i++) {
        rf_autofree char *user = json_dumps(json_array_get(users, i), 0);
        printf("  - %s\n", user);
    }
}

/* Moves the users that the domain has refused to the file's problems, or to its skipped rows. */
static void take_refused(json_t *file, const json_t *reply)
{
    const json_t *refused = json_object_get(reply, "refused");
    json_t *lines = json_object_get(file, "lines"), *problems = json_object_get(file, "problems"),
           *skipped = json_object_get(file, "skipped");
    const size_t problems_end = json_array_size(problems), skipped_end = json_array_size(skipped);
    for (size_t i = json_array_size(refused); i--;) {
        const json_t *one = json_array_get(refused, i);
        const size_t index = (size_t)rf_json_integer(one, "index", 0);
        const bool skips = rf_json_true(one, "skipped");
        json_array_insert_new(
            skips ? skipped : problems, skips ? skipped_end : problems_end,
            json_pack("{s:O?,s:O?}", "line", json_array_get(lines, index), "message", json_object_get(one, "message")));
        json_array_remove(json_object_get(file, "users"), index);
        json_array_remove(lines, index);
    }
}

static bool is_refused(const json_t *file, const struct rf_user_options *options)
{
    return json_array_size(json_object_get(file, "problems")) && !options->skip_invalid;
}

/* The domain checks the users first, so that one run names all bad rows. Adds the outcome to `file`. */
static int import(struct rf_call *call, json_t *file, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    rf_survive_hangup();
    rf_autojson json_t *trial = json_pack("{s:b,s:b}", "import", true, "dry_run", true);
    rf_autojson json_t *real = json_pack("{s:b}", "import", true);
    const struct rf_node_guest *controller =
        rf_on_node_open(&call->node, err) < 0 ? NULL : rf_user_controller(call, err);
    const json_t *users = json_object_get(file, "users");
    rf_autojson json_t *plan = controller ? rf_users_add(controller, users, trial, err) : NULL;
    if (!plan)
        return -1;
    take_refused(file, plan);
    if (options->dry_run || is_refused(file, options))
        return options->dry_run ? json_object_update_existing(file, plan) : 0;
    rf_autojson json_t *reply = rf_users_add(controller, users, real, err);
    if (!reply)
        return rf_wrap(err, "all of the users or none were created ('richtfest user list' shows which)");
    const json_t *refused = json_array_get(json_object_get(reply, "refused"), 0);
    if (refused)
        return rf_fail(err, RF_BAD_PROFILE, "nothing was imported: %s", rf_json_string(refused, "message") ?: "");
    json_object_update_existing(file, reply);
    json_object_set(file, "portal", json_object_get(reply, "portal"));
    rf_user_enforce(call, file, NULL);
    rf_audit("user", "imported %zu users", json_array_size(json_object_get(file, "created")));
    return 0;
}

static void print_rows(const char *path, const json_t *rows, const char *kind)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_int_t line = rf_json_integer(json_array_get(rows, i), "line", 0);
        rf_autofree char *where = line ? rf_format("%s:%lld", path, line) : rf_strdup(path);
        rf_user_print(stderr, "%s: %s: %s", where, kind, rf_json_string(json_array_get(rows, i), "message") ?: "");
    }
}

static void print_columns(const char *path, const json_t *file)
{
    const json_t *columns = json_object_get(file, "columns"), *ignored = json_object_get(file, "ignored");
    rf_autofree char *titles = NULL;
    rf_user_print(stderr, "%s: encoding: %s", path, rf_json_string(file, "encoding"));
    for (size_t i = 0; i < json_array_size(columns); i++)
        rf_user_print(stderr, "%s: column '%s' -> %s", path, rf_json_string(json_array_get(columns, i), "column"),
                      rf_json_string(json_array_get(columns, i), "value"));
    for (size_t i = 0; i < json_array_size(ignored); i++)
        rf_append(&titles, "%s'%s'", i ? ", " : "", json_string_value(json_array_get(ignored, i)));
    if (titles)
        rf_user_print(stderr, "%s: columns left out: %s", path, titles);
}

static void print_outcome(const json_t *file, bool dry_run)
{
    const json_t *created = json_object_get(file, "created"), *existing = json_object_get(file, "existing");
    for (size_t i = 0; i < json_array_size(created); i++)
        rf_user_print(stdout, "%s%s%s", rf_json_string(json_array_get(created, i), "name") ?: "", dry_run ? "" : ",",
                      rf_json_string(json_array_get(created, i), "password") ?: "");
    for (size_t i = 0; i < json_array_size(existing); i++) /* it may be someone else's name */
        rf_user_print(stderr, "%s already exists and is unchanged", json_string_value(json_array_get(existing, i)));
    fprintf(stderr, "%s users: %zu, groups: %zu. Existing and unchanged users: %zu.\n",
            dry_run ? "Would create" : "Created", json_array_size(created),
            json_array_size(json_object_get(file, "groups")), json_array_size(existing));
    if (rf_json_string(file, "portal"))
        rf_user_print(stderr, "New users must first change their password at %s", rf_json_string(file, "portal"));
}

static void print_text(const char *path, const json_t *file, const struct rf_user_options *options)
{
    print_columns(path, file);
    print_rows(path, json_object_get(file, "notes"), "note");
    print_rows(path, json_object_get(file, "skipped"), "skipped");
    print_rows(path, json_object_get(file, "problems"), "invalid");
    if (is_refused(file, options))
        fputs(RF_ERROR_PREFIX "nothing was imported; correct these rows, or add --skip-invalid\n", stderr);
    else if (options->print)
        print_settings(json_object_get(file, "users"));
    else
        print_outcome(file, options->dry_run);
}

/* Of two options the last counts, which would silently drop columns. The option may be abbreviated. */
static int check_columns(struct rf_call *call)
{
    int count = 0;
    for (char *const *word = call->argv + 1; *word && strcmp(*word, "--") != 0; word++)
        count += rf_starts_with(*word, "--c");
    return count > 1 ? rf_usage(call, "give --columns once, and separate its entries with commas") : 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    struct import_options *all = call->options;
    const struct rf_user_options *options = &all->user;
    all->file.now = time(NULL);
    rf_autojson json_t *file = read_users(call->words[0], &all->file, err);
    if (!file)
        return -1;
    json_object_update_new(file, json_pack("{s:[],s:[],s:[]}", "created", "existing", "groups"));
    if (!options->print && import(call, file, err) < 0)
        return -1;
    json_object_del(file, "lines");
    if (call->json)
        rf_print_json(json_incref(file));
    else
        print_text(call->words[0], file, options);
    return is_refused(file, options) ? RF_BAD_PROFILE : RF_OK;
}

const struct rf_subcommand rf_cmd_user_import = {
    RF_COMMAND(
        "user import",
        "[--dry-run | --print] [--columns LIST] [--encoding NAME] [--skip-invalid] [--directory GUEST] [--json] FILE",
        run),
    .summary = "create users and their groups from a CSV or LDIF file",
    .help = "Prints USER,PASSWORD for each new user; the passwords are not stored. Existing users are left unchanged,\n"
            "and disabled, expired or built-in accounts are skipped. So are the former names of renamed and\n"
            "retired users. All users are created, or none.\n"
            "Standard error shows which column became which value, and what was left out.\n"
            "VALUE is name, given, surname, display, mail, groups, enabled, disabled, expires or ignore.\n"
            "Exit status 1: the file is ambiguous or has invalid rows, and nothing was imported.\n",
    RF_OPTIONS_OF(
        struct import_options,
        RF_OPTION_TEXT(struct import_options, file.columns, "columns", "LIST",
                       "say what columns hold, as VALUE=COLUMN,...; a COLUMN is a title or a number"),
        RF_OPTION_TEXT(struct import_options, file.encoding, "encoding", "NAME",
                       "read text that is not Unicode in this encoding, such as windows-1252"),
        RF_OPTION_FLAG(struct rf_user_options, dry_run, "dry-run", "show who would be created, and change nothing"),
        RF_OPTION_FLAG(struct rf_user_options, skip_invalid, "skip-invalid", "report invalid rows, and use the others"),
        RF_OPTION_FLAG(struct rf_user_options, print, "print",
                       "print the users as settings for a profile; needs no node"),
        RF_USER_OPTIONS),
    .words = {1, 1, "expected one file, or - for standard input"},
    .check = check_columns,
    .effects = RF_USES_FILES | RF_CHANGES_USERS,
};
