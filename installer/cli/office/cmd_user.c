/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest user list, add, disable, enable, reset and unlock. */
#include "base/core/memory.h"
#include "installer/cli/office/user_command.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/users.h"
#include "profiles/values/system_names.h"

static void print_row(const char *name, const char *state, const char *person, const char *mail, const char *groups)
{
    rf_user_print(stdout, "%-*s %-8s  %-*s %-32s %s", rf_user_width(name, 20), name, state, rf_user_width(person, 24),
                  person, mail, groups);
}

static const char *state_of(const json_t *user)
{
    static const char *const states[][2] = {{"conflict", "conflict"}, {"retired", "retired"},
                                            {"disabled", "disabled"}, {"expired", "ended"},
                                            {"locked", "locked"},     {"password_expired", "expired"}};
    for (size_t i = 0; i < RF_COUNT(states); i++)
        if (rf_json_true(user, states[i][0]))
            return states[i][1];
    return "enabled";
}

static void print_users(const json_t *result)
{
    rf_autofree char *pending = rf_user_joined(json_object_get(result, "pending"));
    size_t index;
    json_t *user;
    print_row("USER", "STATE", "NAME", "MAIL", "GROUPS");
    json_array_foreach(json_object_get(result, "users"), index, user)
    {
        const char *given = rf_json_string(user, "given") ?: "";
        rf_autofree char *groups = rf_user_joined(json_object_get(user, "groups"));
        rf_autofree char *person = rf_format("%s%s%s", given, *given ? " " : "", rf_json_string(user, "surname") ?: "");
        print_row(rf_json_string(user, "name") ?: "", state_of(user), person, rf_json_string(user, "mail") ?: "",
                  groups);
    }
    if (*pending)
        printf("\nThe latest changes have not reached: %s\n", pending);
}

static int list(struct rf_call *call, rf_error **err)
{
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    return rf_call_print(call, controller ? rf_users_list(controller, err) : NULL, print_users);
}

const struct rf_subcommand rf_cmd_user_list = {
    RF_COMMAND("user list", RF_USER_USAGE, list),
    .summary = "list the domain's users with their state and groups",
    .help =
        "The guests' own accounts are left out. `locked` follows too many wrong passwords. `expired`: the password\n"
        "has expired, or must be changed first. `ended`: the account's expiry date has passed. `conflict`: the node\n"
        "has disabled the user, but the domain has not; repeat `user disable`, or run `user enable`.\n",
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .effects = RF_READS_NODE,
};

static json_t *add(const struct rf_node_guest *controller, const char *name, const struct rf_user_options *options,
                   rf_error **err)
{
    const char *const details[][2] = {{"name", name},
                                      {"given", options->given},
                                      {"surname", options->surname},
                                      {"mail", options->mail},
                                      {"groups", options->groups}};
    rf_autojson json_t *given = json_object();
    for (size_t i = 0; i < RF_COUNT(details); i++)
        if (details[i][1] && json_object_set_new(given, details[i][0], json_string(details[i][1])) < 0)
            json_decref(RF_STEAL(given));
    rf_autojson json_t *users = json_pack("[o]", rf_user_checked(given, err));
    rf_autojson json_t *kind = json_pack("{s:b}", "service", options->service);
    rf_autojson json_t *reply = users ? rf_users_add(controller, users, kind, err) : NULL;
    json_t *created = json_array_get(json_object_get(reply, "created"), 0);
    if (reply && !created)
        rf_fail(err, RF_USAGE, "%s",
                rf_json_string(json_array_get(json_object_get(reply, "refused"), 0), "message") ?: "not created");
    json_object_set(created, "portal", json_object_get(reply, "portal"));
    rf_autofree char *lower = rf_spell_lower(name);
    if (rf_is_system_account(lower))
        json_object_set_new(created, "note",
                            json_sprintf("%s is also a system account of Debian, and gets no desktop; use 'richtfest "
                                         "user rename'",
                                         name));
    return json_incref(created);
}

struct verb {
    rf_user_change *change; /* NULL: add */
    struct rf_user_outcome outcome;
};

static int change(struct rf_call *call, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    const struct verb *verb = call->command->variant;
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    if (!controller)
        return -1;
    rf_autojson json_t *result =
        verb->change ? verb->change(controller, call->words[0], err) : add(controller, call->words[0], options, err);
    if (result && controller->existing)
        rf_user_print(stderr, "richtfest: note: the account in %s is unchanged; change it there too", controller->zone);
    static const struct rf_user_outcome freed = {"User", "retired", true, NULL};
    const struct rf_user_outcome *outcome = json_object_get(result, "previous") ? &freed : &verb->outcome;
    return result ? rf_user_finish(call, result, outcome) : -1;
}

#define VERB(change, done, revokes)                                                                                    \
    .variant = &(const struct verb){change, {"User", done, revokes, NULL}}, .words = {1, 1, "expected one user name"}, \
    .effects = RF_CHANGES_USERS

const struct rf_subcommand rf_cmd_user_add = {
    RF_COMMAND("user add",
               "[--given NAME] [--surname NAME] [--mail ADDRESS] [--groups LIST] [--service] " RF_USER_USAGE " USER",
               change),
    .summary = "create a domain user, and print the first password",
    .help = "A guest with the setting `group` admits only that group's members. The profile is not changed.\n",
    RF_USER_COMMAND(
        RF_OPTION_TEXT(struct rf_user_options, given, "given", "NAME", "the given name"),
        RF_OPTION_TEXT(struct rf_user_options, surname, "surname", "NAME", "the surname"),
        RF_OPTION_TEXT(struct rf_user_options, mail, "mail", "ADDRESS", "the email address"),
        RF_OPTION_TEXT(struct rf_user_options, groups, "groups", "LIST", "existing groups, separated by commas"),
        RF_OPTION_FLAG(struct rf_user_options, service, "service",
                       "for a device: the password works at once and never expires"),
        RF_USER_OPTIONS),
    VERB(NULL, "created", false),
};

const struct rf_subcommand rf_cmd_user_disable = {
    RF_COMMAND("user disable", RF_USER_USAGE " USER", change),
    .summary = "end a user's logins, sessions, public links and VPN peers",
    .help = "No data is deleted. The user stays disabled after a rollback or restore of any guest.\n" RF_USER_PENDING,
    RF_USER_COMMAND(RF_USER_OPTIONS),
    VERB(rf_user_disable, "disabled", true),
};

const struct rf_subcommand rf_cmd_user_enable = {
    RF_COMMAND("user enable", RF_USER_USAGE " USER", change),
    .summary = "let a disabled user log in again",
    .help =
        "The password, files, public links and VPN peers are as before. Devices must log in again.\n" RF_USER_PENDING,
    RF_USER_COMMAND(RF_USER_OPTIONS),
    VERB(rf_user_enable, "enabled", true),
};

const struct rf_subcommand rf_cmd_user_reset = {
    RF_COMMAND("user reset", RF_USER_USAGE " USER", change),
    .summary = "replace a user's password, and end all sessions and app passwords",
    .help = "Unsaved work on the user's desktop is lost. A disabled user stays disabled.\n" RF_USER_PENDING,
    RF_USER_COMMAND(RF_USER_OPTIONS),
    VERB(rf_user_reset, "reset", true),
};

const struct rf_subcommand rf_cmd_user_unlock = {
    RF_COMMAND("user unlock", RF_USER_USAGE " USER", change),
    .summary = "end the lockout that follows too many wrong passwords",
    .help = "The password and running sessions are kept.\n",
    RF_USER_COMMAND(RF_USER_OPTIONS),
    VERB(rf_user_unlock, "unlocked", false),
};
