/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest user set, rename and retire. */
#include "base/core/memory.h"
#include "installer/cli/office/user_command.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/user_names.h"
#include "postinstall/office/users.h"

#include <string.h>

static const char *const clearable[] = {"given", "surname", "mail", "ou", "expires", "groups"};

/* One value as the profile would read it; a list for "groups". */
static json_t *checked(const char *key, const char *text, rf_error **err)
{
    rf_autojson json_t *given = json_pack("{s:s,s:s}", "name", "anna", key, text), *user = rf_user_checked(given, err);
    json_t *value = json_object_get(user, key);
    if (user && !json_array_size(value) && !json_string_length(value)) {
        rf_fail(err, RF_USAGE, "'%s' is empty or every user's primary group; to remove a value, use --clear", text);
        return NULL;
    }
    return json_incref(value);
}

static int add_checked(json_t *target, const char *name, const char *key, const char *text, rf_error **err)
{
    return text ? json_object_set_new(target, name, checked(key, text, err)) : 0;
}

static int add_cleared(json_t *request, const char *list, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(list ?: "");
    for (char *rest = copy, *word; (word = strtok_r(rest, ", ", &rest));) {
        size_t i = 0;
        while (i < RF_COUNT(clearable) && strcmp(clearable[i], word) != 0)
            i++;
        if (i == RF_COUNT(clearable))
            return rf_fail(err, RF_USAGE, "--clear takes given, surname, mail, ou, expires and groups, not '%s'", word);
        const bool groups = strcmp(word, "groups") == 0;
        json_t *target = groups ? request : json_object_get(request, "values");
        if (json_object_get(target, word))
            return rf_fail(err, RF_USAGE, "%s is both set and cleared", word);
        json_object_set_new(target, word, groups ? json_array() : json_string(""));
    }
    return 0;
}

static json_t *changes_of(const struct rf_user_options *options, rf_error **err)
{
    const char *expires = options->expires && strcmp(options->expires, "never") == 0 ? "" : options->expires;
    rf_autojson json_t *request = json_pack("{s:{s:s*,s:s*}}", "values", "ou", options->ou, "expires", expires);
    json_t *values = json_object_get(request, "values");
    if (!request)
        rf_fail(err, RF_USAGE, "the OU or date is not UTF-8");
    if (!request || add_checked(values, "given", "given", options->given, err) < 0 ||
        add_checked(values, "surname", "surname", options->surname, err) < 0 ||
        add_checked(values, "mail", "mail", options->mail, err) < 0 ||
        add_checked(request, "groups", "groups", options->groups, err) < 0 ||
        add_checked(request, "add_groups", "groups", options->add_groups, err) < 0 ||
        add_checked(request, "remove_groups", "groups", options->remove_groups, err) < 0 ||
        add_cleared(request, options->clear, err) < 0)
        return NULL;
    if (json_object_size(values) || json_object_size(request) > 1)
        return RF_STEAL(request);
    rf_fail(err, RF_USAGE, "nothing to change; see 'richtfest help user set'");
    return NULL;
}

static int check_changes(struct rf_call *call)
{
    rf_autojson json_t *changes = changes_of(call->options, &call->error);
    return changes ? 0 : -1;
}

static int set(struct rf_call *call, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    rf_autojson json_t *changes = changes_of(options, err);
    const struct rf_node_guest *controller = changes ? rf_user_controller(call, err) : NULL;
    rf_autojson json_t *result = controller ? rf_user_set(controller, call->words[0], changes, err) : NULL;
    if (!result)
        return -1;
    const bool leaves = json_object_get(changes, "groups") || options->remove_groups;
    if (leaves)
        rf_user_explain_drives(controller, result);
    return rf_user_finish(call, result, &(struct rf_user_outcome){"User", "changed", leaves || options->expires, NULL});
}

static int rename_user(struct rf_call *call, rf_error **err)
{
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    rf_autojson json_t *result = controller ? rf_user_rename(controller, call->words[0], call->words[1], err) : NULL;
    if (!result)
        return -1;
    rf_autofree char *done = rf_format("renamed to %s", call->words[1]);
    return rf_user_finish(call, result, &(struct rf_user_outcome){"User", done, true, NULL});
}

static int check_heir(struct rf_call *call)
{
    const struct rf_user_options *options = call->options;
    return options->to && options->cancel_handover ? rf_usage(call, "give either --to or --cancel-handover") : 0;
}

static int retire(struct rf_call *call, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    rf_autojson json_t *result =
        controller ? rf_user_retire(controller, call->words[0], options->to, options->cancel_handover, err) : NULL;
    if (!result)
        return -1;
    rf_autofree char *done = rf_format("retired as %s", rf_json_string(result, "name") ?: "");
    if (options->to)
        rf_append(&done, ", and the files go to %s", options->to);
    else if (options->cancel_handover)
        rf_append(&done, ", and keeps the files that were not handed over");
    return rf_user_finish(call, result, &(struct rf_user_outcome){"User", done, true, rf_json_string(result, "id")});
}

#define TEXT(member, name, value, help) RF_OPTION_ONCE(struct rf_user_options, member, name, value, help)

const struct rf_subcommand rf_cmd_user_set = {
    RF_COMMAND("user set", "[OPTION…] USER", set),
    .summary = "change a user's names, email address, groups, OU or expiry date",
    .help = "All changes are made, or none. Leaving a group ends the access that it gave.\n" RF_USER_DRIVES
            "\n" RF_USER_PENDING,
    RF_USER_COMMAND(
        TEXT(given, "given", "NAME", "the given name"), TEXT(surname, "surname", "NAME", "the surname"),
        TEXT(mail, "mail", "ADDRESS", "the email address"),
        TEXT(groups, "groups", "LIST", "all groups, separated by commas; the user leaves the others"),
        TEXT(add_groups, "add-groups", "LIST", "groups to join"),
        TEXT(remove_groups, "remove-groups", "LIST", "groups to leave"),
        TEXT(ou, "ou", "PATH", "an existing OU, such as Company/Workshop"),
        TEXT(expires, "expires", "DATE", "the last day on which the account works (YYYY-MM-DD), or `never`"),
        TEXT(clear, "clear", "LIST", "what to remove: given, surname, mail, groups, ou, expires"), RF_USER_OPTIONS),
    .words = {1, 1, "expected one user name"},
    .check = check_changes,
    .effects = RF_CHANGES_USERS,
};

const struct rf_subcommand rf_cmd_user_rename = {
    RF_COMMAND("user rename", RF_USER_USAGE " USER NEW-NAME", rename_user),
    .summary = "change a user's login name; password, files and records stay",
    .help = "The user's sessions and app passwords end, so unsaved work on the desktop is lost.\n" RF_USER_PENDING,
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .words = {2, 2, "expected the present and the new name"},
    .effects = RF_CHANGES_USERS,
};

const struct rf_subcommand rf_cmd_user_retire = {
    RF_COMMAND("user retire", "[--to COLLEAGUE | --cancel-handover] " RF_USER_USAGE " USER", retire),
    .summary = "disable a user, hand over the files and free the name",
    .help =
        "The account is renamed, and loses its groups, email address and VPN keys. Without --to the files stay with\n"
        "it; repeat the command with its new name to hand them over later.\n"
        "Exit status 3: a guest or node was not reached, or the handover is refused or still running; both are "
        "retried.\n",
    RF_USER_COMMAND(TEXT(to, "to", "COLLEAGUE", "who gets the home folders and the Nextcloud files"),
                    RF_OPTION_FLAG(struct rf_user_options, cancel_handover, "cancel-handover",
                                   "stop retrying a retired user's unfinished handover"),
                    RF_USER_OPTIONS),
    .words = {1, 1, "expected one user name"},
    .check = check_heir,
    .effects = RF_CHANGES_USERS,
};
