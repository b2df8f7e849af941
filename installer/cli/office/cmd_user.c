/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest user list, add, disable, enable, reset and unlock. */
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/office/user_command.h"
#include "installer/run/audit.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/users.h"

#include <string.h>

#define USAGE "[--directory GUEST] [--json]"
#define PENDING "Exit status 3: a guest or node was not reached; the change is applied there as soon as possible.\n"

static const struct rf_option known[] = {RF_USER_OPTIONS, {0}};

static char *joined(const json_t *names)
{
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(names); i++)
        rf_append(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(names, i)) ?: "");
    return text;
}

/* printf pads to bytes, not characters. */
static int width_for(const char *text, int columns)
{
    for (; *text; text++)
        columns += (*text & 0xC0) == 0x80;
    return columns;
}

static void print_row(const char *name, const char *state, const char *person, const char *mail, const char *groups)
{
    rf_user_print(stdout, "%-*s %-8s  %-*s %-32s %s", width_for(name, 20), name, state, width_for(person, 24), person,
                  mail, groups);
}

static void print_users(const json_t *result)
{
    rf_autofree char *pending = joined(json_object_get(result, "pending"));
    size_t index;
    json_t *user;
    print_row("USER", "STATE", "NAME", "MAIL", "GROUPS");
    json_array_foreach(json_object_get(result, "users"), index, user)
    {
        const char *given = rf_json_string(user, "given") ?: "";
        rf_autofree char *groups = joined(json_object_get(user, "groups"));
        rf_autofree char *person = rf_format("%s%s%s", given, *given ? " " : "", rf_json_string(user, "surname") ?: "");
        const char *state = json_is_true(json_object_get(user, "disabled")) ? "disabled"
                            : json_is_true(json_object_get(user, "locked")) ? "locked"
                                                                            : "enabled";
        print_row(rf_json_string(user, "name") ?: "", state, person, rf_json_string(user, "mail") ?: "", groups);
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
    .usage = USAGE,
    .summary = "list the domain's users with their state and groups",
    .options = known,
    .help = "Service and probe accounts are left out. `locked` follows too many wrong passwords.\n",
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
    rf_autojson json_t *reply = users ? rf_users_add(controller, users, NULL, err) : NULL;
    json_t *created = json_array_get(json_object_get(reply, "created"), 0);
    if (reply && !created)
        rf_fail(err, RF_USAGE, "%s",
                rf_json_string(json_array_get(json_object_get(reply, "refused"), 0), "message") ?: "not created");
    json_object_set(created, "portal", json_object_get(reply, "portal"));
    return json_incref(created);
}

static const struct verb {
    const struct rf_subcommand *command;
    rf_user_change *change; /* NULL: add */
    const char *done;
    bool revokes; /* so it fails if a guest is missed */
} verbs[] = {
    {&rf_cmd_user_add, NULL, "created", false},
    {&rf_cmd_user_disable, rf_user_disable, "disabled", true},
    {&rf_cmd_user_enable, rf_user_enable, "enabled", true},
    {&rf_cmd_user_reset, rf_user_reset, "reset", true},
    {&rf_cmd_user_unlock, rf_user_unlock, "unlocked", false},
};

static int finish(const struct verb *verb, const rf_node_model *model, json_t *result, bool json)
{
    const char *name = rf_json_string(result, "name") ?: "";
    if (!json) /* before anything that may hang */
        rf_user_print_password(result);
    const bool incomplete = rf_user_enforce(model, result) && verb->revokes;
    rf_audit("user", "%s user %s", verb->done, name);
    if (json)
        rf_print_json(json_incref(result));
    else
        rf_user_print(stdout, "User %s is %s%s.", name, verb->done, incomplete ? ", but not yet everywhere" : "");
    return incomplete ? RF_FAILED : RF_OK;
}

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
    return result ? finish(verb, node.model, result, options.json) : rf_say_error(error);
}

static const struct rf_option add_known[] = {
    RF_OPTION_TEXT(struct rf_user_options, given, "given", "NAME", "the given name"),
    RF_OPTION_TEXT(struct rf_user_options, surname, "surname", "NAME", "the surname"),
    RF_OPTION_TEXT(struct rf_user_options, mail, "mail", "ADDRESS", "the email address"),
    RF_OPTION_TEXT(struct rf_user_options, groups, "groups", "LIST", "existing groups, separated by commas"),
    RF_USER_OPTIONS,
    {0}};

const struct rf_subcommand rf_cmd_user_add = {
    .name = "user add",
    .usage = "[--given NAME] [--surname NAME] [--mail ADDRESS] [--groups LIST] " USAGE " USER",
    .summary = "create a domain user, and print the first password",
    .options = add_known,
    .help = "A guest with the setting `group` admits only that group's members. The profile is not changed.\n",
    .run = change,
};

const struct rf_subcommand rf_cmd_user_disable = {
    .name = "user disable",
    .usage = USAGE " USER",
    .summary = "end a user's logins, sessions, public links and VPN peers",
    .options = known,
    .help = "No data is deleted. The user stays disabled after a rollback or restore of any guest.\n" PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_enable = {
    .name = "user enable",
    .usage = USAGE " USER",
    .summary = "let a disabled user log in again",
    .options = known,
    .help = "The password, files, public links and VPN peers are as before. Devices must log in again.\n" PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_reset = {
    .name = "user reset",
    .usage = USAGE " USER",
    .summary = "replace a user's password, and end all sessions and app passwords",
    .options = known,
    .help = "Unsaved work on the user's desktop is lost. A disabled user stays disabled.\n" PENDING,
    .run = change,
};

const struct rf_subcommand rf_cmd_user_unlock = {
    .name = "user unlock",
    .usage = USAGE " USER",
    .summary = "end the lockout that follows too many wrong passwords",
    .options = known,
    .help = "The password and running sessions are kept.\n",
    .run = change,
};
