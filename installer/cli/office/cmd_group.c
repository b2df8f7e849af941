/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest group list, add and remove. */
#include "base/core/memory.h"
#include "installer/cli/office/user_command.h"
#include "postinstall/office/groups.h"

static void print_groups(const json_t *result)
{
    const json_t *groups = json_object_get(result, "groups");
    rf_user_print(stdout, "%-24s %-24s %s", "GROUP", "USED BY", "MEMBERS");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const char *name = rf_json_string(group, "name") ?: "";
        rf_autofree char *guests = rf_user_joined(json_object_get(group, "used_by"));
        rf_autofree char *members = rf_user_joined(json_object_get(group, "members"));
        rf_user_print(stdout, "%-*s %-24s %s", rf_user_width(name, 24), name, guests, members);
    }
}

static int list(struct rf_call *call, rf_error **err)
{
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    return rf_call_print(call, controller ? rf_groups_list(controller, err) : NULL, print_groups);
}

static const char *outcome(const json_t *result)
{
    if (rf_json_true(result, "created"))
        return "created";
    if (rf_json_true(result, "unchanged"))
        return "unchanged";
    return rf_json_true(result, "deleted") ? "deleted" : "updated";
}

static int check_names(struct rf_call *call)
{
    for (int i = 1; i < call->count; i++) {
        rf_autojson json_t *name = json_string(call->words[i]);
        if (!name)
            return rf_usage(call, "a user name is not UTF-8");
    }
    return 0;
}

static int change(struct rf_call *call, rf_error **err)
{
    const bool removes = rf_same(call->command->name, "group remove");
    rf_autojson json_t *users = json_array();
    for (int i = 1; i < call->count; i++)
        json_array_append_new(users, json_string(call->words[i]));
    const struct rf_node_guest *controller = rf_user_controller(call, err);
    rf_autojson json_t *result =
        controller ? (removes ? rf_group_remove : rf_group_add)(controller, call->words[0], users, err) : NULL;
    if (result && removes && json_array_size(users) && !rf_json_true(result, "unchanged"))
        rf_user_explain_drives(controller, result);
    return result ? rf_user_finish(call, result, &(struct rf_user_outcome){"Group", outcome(result), removes, NULL})
                  : -1;
}

const struct rf_subcommand rf_cmd_group_list = {
    RF_COMMAND("group list", RF_USER_USAGE, list),
    .summary = "list the domain's groups with their members",
    .help = "Of the built-in groups, only Domain Admins is listed. The guests' own accounts are left out.\n",
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .effects = RF_READS_NODE,
};

const struct rf_subcommand rf_cmd_group_add = {
    RF_COMMAND("group add", RF_USER_USAGE " GROUP [USER…]", change),
    .summary = "create a group, or add users to it",
    .help = "A missing group is created. For the drives, a new member must log in again.\n",
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .words = {1, RF_MANY, "expected a group name"},
    .check = check_names,
    .effects = RF_CHANGES_USERS,
};

const struct rf_subcommand rf_cmd_group_remove = {
    RF_COMMAND("group remove", RF_USER_USAGE " GROUP [USER…]", change),
    .summary = "remove users from a group, or delete an empty group",
    .help =
        "The access that the group gave ends at once. A group that the profile uses is not deleted.\n" RF_USER_DRIVES
        "\n" RF_USER_PENDING,
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .words = {1, RF_MANY, "expected a group name"},
    .check = check_names,
    .effects = RF_CHANGES_USERS,
};
