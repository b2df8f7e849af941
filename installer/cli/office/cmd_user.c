/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest user list, add, disable, enable, reset and unlock. */
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/office/user_command.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/users.h"
#include "profiles/values/system_names.h"

#include <string.h>

static const struct rf_option known[] = {RF_USER_OPTIONS, {0}};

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

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_user_options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    const struct rf_node_guest *controller = rf_user_open(&options, &node, &error);
    rf_autojson json_t *result = controller ? rf_users_list(controller, &error) : NULL;
    if (!result)
        return rf_say_error(error);
    if (options.json)
        rf_print_json(json_incref(result));
    else
        print_users(result);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_user_list = {
    .name = "user list",
    .usage = RF_USER_USAGE,
    .summary = "list the domain's users with their state and groups",
    .options = known,
    .help =
        "The guests' own accounts are left out. `locked` follows too many wrong passwords. `expired`: the password\n"
        "has expired, or must be changed first. `ended`: the account's expiry date has passed. `conflict`: the node\n"
        "has disabled the user, but the domain has not; repeat `user disable`, or run `user enable`.\n",
    .run = list,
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

static const struct verb {
    const struct rf_subcommand *command;
    rf_user_change *change; /* NULL: add */
    struct rf_user_outcome outcome;
} verbs[] = {
    {&rf_cmd_user_add, NULL, {"User", "created", false}},
    {&rf_cmd_user_disable, rf_user_disable, {"User", "disabled", true}},
    {&rf_cmd_user_enable, rf_user_enable, {"User", "enabled", true}},
    {&rf_cmd_user_reset, rf_user_reset, {"User", "reset", true}},
    {&rf_cmd_user_unlock, rf_user_unlock, {"User", "unlocked", false}},
};

static int change(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_user_options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    const struct verb *verb = verbs;
    rf_error *error = NULL;
    char **words;
    while (verb->command != self)
        verb++;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one user name");
    const struct rf_node_guest *controller = rf_user_open(&options, &node, &error);
    if (!controller)
        return rf_say_error(error);
    rf_autojson json_t *result =
        verb->change ? verb->change(controller, words[0], &error) : add(controller, words[0], &options, &error);
    if (result && controller->existing)
        rf_user_print(stderr, "richtfest: note: the account in %s is unchanged; change it there too", controller->zone);
    static const struct rf_user_outcome freed = {"User", "retired", true};
    const struct rf_user_outcome *outcome = json_object_get(result, "previous") ? &freed : &verb->outcome;
    return result ? rf_user_finish(node.model, result, outcome, options.json) : rf_say_error(error);
}

static const struct rf_option add_known[] = {
    RF_OPTION_TEXT(struct rf_user_options, given, "given", "NAME", "the given name"),
    RF_OPTION_TEXT(struct rf_user_options, surname, "surname", "NAME", "the surname"),
    RF_OPTION_TEXT(struct rf_user_options, mail, "mail", "ADDRESS", "the email address"),
    RF_OPTION_TEXT(struct rf_user_options, groups, "groups", "LIST", "existing groups, separated by commas"),
    RF_OPTION_FLAG(struct rf_user_options, service, "service",
                   "for a device: the password works at once and never expires"),
    RF_USER_OPTIONS,
    {0}};

const struct rf_subcommand rf_cmd_user_add = {
    .name = "user add",
    .usage = "[--given NAME] [--surname NAME] [--mail ADDRESS] [--groups LIST] [--service] " RF_USER_USAGE " USER",
    .summary = "create a domain user, and print the first password",
    .options = add_known,
    .help = "A guest with the setting `group` admits only that group's members. The profile is not changed.\n",
    .run = change,
};

const struct rf_subcommand rf_cmd_user_disable = {
    .name = "user disable",
    .usage = RF_USER_USAGE " USER",
    .summary = "end a user's logins, sessions, public links and VPN peers",
    .options = known,
    .help = "No data is deleted. The user stays disabled after a rollback or restore of any guest.\n" RF_USER_PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_enable = {
    .name = "user enable",
    .usage = RF_USER_USAGE " USER",
    .summary = "let a disabled user log in again",
    .options = known,
    .help =
        "The password, files, public links and VPN peers are as before. Devices must log in again.\n" RF_USER_PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_reset = {
    .name = "user reset",
    .usage = RF_USER_USAGE " USER",
    .summary = "replace a user's password, and end all sessions and app passwords",
    .options = known,
    .help = "Unsaved work on the user's desktop is lost. A disabled user stays disabled.\n" RF_USER_PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_unlock = {
    .name = "user unlock",
    .usage = RF_USER_USAGE " USER",
    .summary = "end the lockout that follows too many wrong passwords",
    .options = known,
    .help = "The password and running sessions are kept.\n",
    .run = change,
};
