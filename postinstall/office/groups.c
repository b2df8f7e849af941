/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/groups.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting_list.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/revocations.h"
#include "postinstall/office/controller.h"

static json_t *named_by(const struct rf_node_guest *guest)
{
    const json_t *shares = json_object_get(guest->settings, "shares");
    json_t *names = json_array();
    if (rf_json_string(guest->settings, "group"))
        json_array_append(names, json_object_get(guest->settings, "group"));
    json_array_extend(names, json_object_get(guest->settings, guest->recipe->serves_directory ? "groups" : "admins"));
    for (size_t i = 0; i < json_array_size(shares); i++) {
        json_array_extend(names, json_object_get(json_array_get(shares, i), "write"));
        json_array_extend(names, json_object_get(json_array_get(shares, i), "read"));
    }
    return names;
}

/* {"sids": {NAME: SID}}; NULL if the guest is off or cannot tell. */
static json_t *bindings_of(const struct rf_node_guest *guest, const json_t *names)
{
    if (!json_array_size(names) || !rf_revocations_domain(guest))
        return NULL;
    return rf_account_ask(guest, json_pack("{s:s,s:O}", "action", "bound-groups", "names", names), NULL);
}

static json_t *group_named(const json_t *groups, const json_t *name)
{
    rf_autojson json_t *wanted = json_object();
    rf_name_set_add(wanted, name);
    for (size_t i = 0; i < json_array_size(groups); i++)
        if (rf_name_set_has(wanted, json_object_get(json_array_get(groups, i), "name")))
            return json_array_get(groups, i);
    return NULL;
}

/* A name in a guest's settings stays with a renamed group. The controller has seen the same renames as a guest that
 * does not answer. */
static void add_user(json_t *groups, const struct rf_node_guest *guest, const struct rf_node_guest *controller)
{
    rf_autojson json_t *names = named_by(guest);
    rf_autojson json_t *bound = bindings_of(guest, names) ?: bindings_of(controller, names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const json_t *name = json_array_get(names, i);
        const char *sid = rf_json_field(json_object_get(bound, "sids"), json_string_value(name) ?: "");
        const json_t *group = *sid ? rf_json_find(groups, "sid", sid) : NULL;
        json_t *used_by = json_object_get(group ?: group_named(groups, name), "used_by");
        if (!rf_json_contains(used_by, guest->asked->name))
            json_array_append_new(used_by, json_string(guest->asked->name));
    }
}

json_t *rf_groups_list(const struct rf_node_guest *controller, rf_error **err)
{
    const rf_node_model *model = controller->node;
    json_t *reply =
        rf_controller_call(controller, json_pack("{s:s}", "action", "group-list"), RF_CONTROLLER_SECONDS, err);
    json_t *groups = json_object_get(reply, "groups");
    for (size_t i = 0; i < json_array_size(groups); i++)
        json_object_set_new(json_array_get(groups, i), "used_by", json_array());
    for (size_t i = 0; groups && i < model->guests_count; i++)
        if (rf_controller_of(&model->guests[i]) == controller)
            add_user(groups, &model->guests[i], controller);
    for (size_t i = 0; i < json_array_size(groups); i++)
        json_object_del(json_array_get(groups, i), "sid");
    return reply;
}

bool rf_groups_open_drives(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (rf_controller_of(guest) == controller && rf_recipe_setting_named(guest->recipe, "shares"))
            return true;
    return false;
}

static json_t *change(const struct rf_node_guest *controller, const char *action, const char *name, const json_t *users,
                      rf_error **err)
{
    json_t *request = json_pack("{s:s,s:s,s:O}", "action", action, "name", name, "users", users);
    return rf_controller_call(controller, request, RF_CONTROLLER_SECONDS + (unsigned)json_array_size(users), err);
}

json_t *rf_group_add(const struct rf_node_guest *controller, const char *name, const json_t *users, rf_error **err)
{
    rf_autojson json_t *text = json_string(name);
    const char *wrong = text ? rf_setting_group.wrong(text) : NULL;
    if (!wrong)
        return change(controller, "group-add", name, users, err);
    rf_fail(err, RF_USAGE, "'%s' %s", name, wrong);
    return NULL;
}

json_t *rf_group_remove(const struct rf_node_guest *controller, const char *name, const json_t *users, rf_error **err)
{
    if (json_array_size(users))
        return change(controller, "group-remove", name, users, err);
    rf_autojson json_t *text = json_string(name), *list = rf_groups_list(controller, err);
    const json_t *guests = json_object_get(group_named(json_object_get(list, "groups"), text), "used_by");
    if (!json_array_size(guests))
        return list ? change(controller, "group-remove", name, users, err) : NULL;
    rf_fail(err, RF_USAGE, "the settings of %s use the group %s; remove it from the profile first",
            json_string_value(json_array_get(guests, 0)), name);
    return NULL;
}
