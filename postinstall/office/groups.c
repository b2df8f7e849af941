/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/groups.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting_list.h"
#include "postinstall/model/directories.h"
#include "postinstall/office/controller.h"

static void add_all(json_t *set, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        rf_name_set_add(set, json_array_get(names, i));
}

static bool uses(const struct rf_node_guest *guest, const json_t *name)
{
    const json_t *shares = json_object_get(guest->settings, "shares");
    rf_autojson json_t *named = json_object();
    rf_name_set_add(named, json_object_get(guest->settings, "group"));
    add_all(named, json_object_get(guest->settings, guest->recipe->serves_directory ? "groups" : "admins"));
    for (size_t i = 0; i < json_array_size(shares); i++) {
        add_all(named, json_object_get(json_array_get(shares, i), "write"));
        add_all(named, json_object_get(json_array_get(shares, i), "read"));
    }
    return rf_name_set_has(named, name);
}

static json_t *users_of(const struct rf_node_guest *controller, const json_t *name)
{
    const rf_node_model *model = controller->node;
    json_t *guests = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (rf_controller_of(guest) == controller && uses(guest, name))
            json_array_append_new(guests, json_string(guest->asked->name));
    return guests;
}

json_t *rf_groups_list(const struct rf_node_guest *controller, rf_error **err)
{
    json_t *reply =
        rf_controller_call(controller, json_pack("{s:s}", "action", "group-list"), RF_CONTROLLER_SECONDS, err);
    for (size_t i = 0; i < json_array_size(json_object_get(reply, "groups")); i++) {
        json_t *group = json_array_get(json_object_get(reply, "groups"), i);
        json_object_set_new(group, "used_by", users_of(controller, json_object_get(group, "name")));
    }
    return reply;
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
    rf_autojson json_t *text = json_string(name), *guests = users_of(controller, text);
    if (json_array_size(users) || !json_array_size(guests))
        return change(controller, "group-remove", name, users, err);
    rf_fail(err, RF_USAGE, "the settings of %s name the group %s; remove it from the profile first",
            json_string_value(json_array_get(guests, 0)), name);
    return NULL;
}
