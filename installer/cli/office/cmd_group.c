/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest group list, add and remove. */
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/office/user_command.h"
#include "postinstall/office/groups.h"

static const struct rf_option known[] = {RF_USER_OPTIONS, {0}};

static void print_groups(const json_t *groups)
{
    rf_user_print(stdout, "%-24s %-24s %s", "GROUP", "USED BY", "MEMBERS");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const char *name = rf_json_string(group, "name") ?: "";
        rf_autofree char *guests = rf_user_joined(json_object_get(group, "used_by"));
        rf_autofree char *members = rf_user_joined(json_object_get(group, "members"));
        rf_user_print(stdout, "%-*s %-24s %s", rf_user_width(name, 24), name, guests, members);
    }
}

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_user_options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    const struct rf_node_guest *controller = rf_user_open(&options, &node, &error);
    rf_autojson json_t *result = controller ? rf_groups_list(controller, &error) : NULL;
    if (!result)
        return rf_say_error(error);
    if (options.json)
        rf_print_json(json_incref(result));
    else
        print_groups(json_object_get(result, "groups"));
    return RF_OK;
}

static const char *outcome(const json_t *result)
{
    if (rf_json_true(result, "created"))
        return "created";
    return rf_json_true(result, "deleted") ? "deleted" : "updated";
}

static int change(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_user_options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_autojson json_t *users = json_array();
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected a group name");
    for (int i = 1; i < count; i++)
        if (json_array_append_new(users, json_string(words[i])) < 0)
            return rf_say_usage(self, "a user name is not UTF-8");
    const bool removes = self == &rf_cmd_group_remove;
    const struct rf_node_guest *controller = rf_user_open(&options, &node, &error);
    rf_autojson json_t *result =
        controller ? (removes ? rf_group_remove : rf_group_add)(controller, words[0], users, &error) : NULL;
    if (!result)
        return rf_say_error(error);
    const struct rf_user_outcome done = {"Group", outcome(result), removes};
    return rf_user_finish(node.model, result, &done, options.json);
}

const struct rf_subcommand rf_cmd_group_list = {
    .name = "group list",
    .usage = RF_USER_USAGE,
    .summary = "list the domain's groups with their members",
    .options = known,
    .help = "Of the built-in groups, only Domain Admins is listed. The guests' own accounts are left out.\n",
    .run = list,
};

const struct rf_subcommand rf_cmd_group_add = {
    .name = "group add",
    .usage = RF_USER_USAGE " GROUP [USER…]",
    .summary = "create a group, or add users to it",
    .options = known,
    .help = "A missing group is created. For the drives, a new member must log in again.\n",
    .run = change,
};

const struct rf_subcommand rf_cmd_group_remove = {
    .name = "group remove",
    .usage = RF_USER_USAGE " GROUP [USER…]",
    .summary = "remove users from a group, or delete an empty group",
    .options = known,
    .help =
        "The access that the group gave ends at once. A group that the profile names is not deleted.\n" RF_USER_PENDING,
    .run = change,
};
