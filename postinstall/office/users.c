/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/users.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/user_entries.h"
#include "postinstall/office/controller.h"
#include "postinstall/office/user_devices.h"
#include "postinstall/office/user_names.h"

#include <string.h>

enum { LIST_PAGES_MAX = 1000 };

const struct rf_node_guest *rf_users_controller(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *found = NULL;
    rf_autofree char *all = NULL;
    size_t matches = 0;
    for (size_t i = 0; i < model->guests_count + model->directories_count; i++) {
        const struct rf_node_guest *guest =
            i < model->guests_count ? &model->guests[i] : &model->directories[i - model->guests_count];
        if (rf_revocations_domain(guest) != guest)
            continue;
        rf_append(&all, "%s%s", all ? ", " : "", guest->asked->name);
        if (!name || strcasecmp(name, guest->asked->name) == 0) {
            found = guest;
            matches++;
        }
    }
    if (matches == 1)
        return found;
    if (all)
        rf_fail(err, RF_USAGE, "name the domain controller with --directory; the profile has %s", all);
    else
        rf_fail(err, RF_BAD_PROFILE, "the profile has no domain controller; add a guest with recipe active-directory");
    return NULL;
}

json_t *rf_users_pending(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    json_t *names = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (rf_revocations_domain(guest) == controller && rf_guest_settled(guest) && rf_revocations_pending(guest))
            json_array_append_new(names, json_string(guest->asked->name));
    return names;
}

static const json_t *entry_of(const json_t *entries, const json_t *user)
{
    return rf_entry_of(entries, rf_json_string(user, "key"), rf_json_string(user, "id"));
}

static bool is_disabled(const json_t *entry)
{
    return rf_json_true(entry, "disabled");
}

/* The members refuse such a user even if another tool has enabled the account in the domain. */
static void mark_disabled(const struct rf_node_guest *controller, json_t *users)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL), *by_id = json_object();
    const char *key;
    json_t *entry;
    json_object_foreach(entries, key, entry)
    {
        const char *id = rf_json_string(entry, "id");
        if (is_disabled(entry) && rf_entry_is_live(entry))
            json_object_set(by_id, id && *id ? id : key, entry);
        if (is_disabled(entry) && rf_entry_is_live(entry) && rf_json_true(entry, "by_name"))
            json_object_set(by_id, key, entry);
    }
    for (size_t i = 0; i < json_array_size(users); i++) {
        json_t *user = json_array_get(users, i);
        entry =
            json_object_get(by_id, rf_json_string(user, "id")) ?: json_object_get(by_id, rf_json_string(user, "key"));
        if (entry && !is_disabled(user))
            json_object_set(user, "conflict", json_true());
        if (entry)
            json_object_set(user, "disabled", json_true());
        json_object_set_new(user, "retired", json_boolean(rf_json_integer(entry, "retired", 0)));
        json_object_del(user, "key");
    }
}

/* In pages, because the agent's replies are limited in size. */
json_t *rf_users_list(const struct rf_node_guest *controller, rf_error **err)
{
    rf_autojson json_t *users = json_array(), *page = NULL;
    for (unsigned pages = 0; pages < LIST_PAGES_MAX && (!page || rf_json_string(page, "next")); pages++) {
        json_t *request = json_pack("{s:s,s:s*}", "action", "list", "from", rf_json_string(page, "next"));
        json_decref(page);
        if (!(page = rf_controller_call(controller, request, RF_CONTROLLER_SECONDS, err)))
            return NULL;
        json_array_extend(users, json_object_get(page, "users"));
    }
    mark_disabled(controller, users);
    return json_pack("{s:O,s:O*,s:o}", "users", users, "groups", json_object_get(page, "groups"), "pending",
                     rf_users_pending(controller));
}

/* `result` may get a note. */
static int set_disabled(const struct rf_node_guest *controller, const json_t *user, bool disabled, json_t *result,
                        rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL);
    rf_autojson json_t *devices =
        disabled ? rf_user_devices(controller, entry_of(entries, user), rf_json_string(user, "key")) : NULL;
    rf_autojson json_t *change = json_pack("{s:b,s:b,s:s*,s:s*}", "disabled", disabled, "by_profile", false, "id",
                                           rf_json_string(user, "id"), "sid", rf_json_string(user, "sid"));
    if (disabled)
        rf_user_devices_record(devices, change, result);
    else
        json_object_update_new(change, json_pack("{s:i,s:s}", "retired", 0, "heir", ""));
    return rf_revocations_set(controller, rf_json_string(user, "key"), change, err);
}

static void add_portal(json_t *result, const struct rf_node_guest *controller)
{
    if (rf_domain_portal(controller))
        json_object_set_new(result, "portal", json_sprintf("https://%s/", rf_domain_portal(controller)));
}

/* The controller gets the entries, because a disabled user keeps the name even if the account was deleted. */
json_t *rf_users_add(const struct rf_node_guest *controller, const json_t *users, const json_t *options, rf_error **err)
{
    json_t *entries = rf_revocations_of(controller, err);
    if (!entries)
        return NULL;
    json_t *request = json_pack("{s:s,s:O,s:o}", "action", "add", "users", users, "revocations", entries);
    json_object_update(request, (json_t *)options);
    json_t *reply =
        rf_controller_call(controller, request, RF_CONTROLLER_SECONDS + (unsigned)json_array_size(users), err);
    if (!rf_json_true(options, "service"))
        add_portal(reply, controller);
    return reply;
}

static json_t *act(const struct rf_node_guest *controller, const char *action, const char *name, rf_error **err)
{
    json_t *request = json_pack("{s:s,s:s}", "action", action, "name", name);
    return rf_controller_call(controller, request, RF_CONTROLLER_SECONDS, err);
}

static json_t *result_of(const json_t *user)
{
    return json_pack("{s:s?,s:s*}", "name", rf_json_string(user, "name"), "password", rf_json_string(user, "password"));
}

/* For the commands after which an admin expects the user to log in. */
static json_t *login_result(const json_t *user)
{
    json_t *result = result_of(user);
    if (rf_json_true(user, "expired"))
        json_object_set_new(result, "note", json_string("the account has expired, so the user cannot log in"));
    return result;
}

/* Stands in for the reply of a controller that is unreachable. An existing domain may have any names. */
static json_t *assumed_user(const struct rf_node_guest *controller, const char *name)
{
    const struct rf_recipe_setting setting = {.type = rf_setting_type("accounts")};
    rf_autofree char *key = rf_spell_lower(name);
    rf_autojson json_t *users = json_pack("[{s:s}]", "name", key);
    rf_autofree char *wrong = users ? rf_setting_wrong(&setting, users) : NULL;
    if (controller->existing ? !*name || strpbrk(name, "/+:@\\") : wrong != NULL)
        return NULL;
    return json_pack("{s:s,s:s}", "name", name, "key", key);
}

static json_t *pass_on(rf_error **why, rf_error **err)
{
    if (err)
        *err = RF_STEAL(*why);
    return NULL;
}

/* The admins of an existing domain may have deleted the account first. */
static bool has_vpn_peer(const struct rf_node_guest *controller, const char *name)
{
    const rf_profile *profile = controller->node->profile;
    for (size_t i = 0; controller->existing && i < profile->access.vpn.peers_count; i++)
        if (strcasecmp(profile->access.vpn.peers[i].user ?: "", name) == 0)
            return true;
    return false;
}

json_t *rf_user_disable(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *user = rf_controller_find_quickly(controller, name, &why);
    if (!user && (rf_error_code(why) != RF_USAGE || has_vpn_peer(controller, name)))
        user = assumed_user(controller, name);
    if (!user)
        return pass_on(&why, err);
    rf_autojson json_t *result = result_of(user);
    rf_autofree char *reason = controller->existing ? rf_error_text(why) : NULL;
    if (reason)
        json_object_set_new(result, "note", json_sprintf("the name is not verified: %s", reason));
    return set_disabled(controller, user, true, result, err) < 0 ? NULL : RF_STEAL(result);
}

/* Release 0.2.0 freed the name of a deleted or renamed user with `user enable`. That still works, but the user stays
 * disabled, with links and devices. */
static json_t *free_name(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    json_t *result = rf_user_retire(controller, name, NULL, false, err);
    json_object_set_new(result, "name", json_string(name));
    json_object_set_new(result, "note",
                        json_sprintf("no account is called %s, so its disabled user was retired to free the name; next "
                                     "time, use 'richtfest user retire'",
                                     name));
    return result;
}

/* An entry ends sessions, so a user who was not disabled gets none. */
json_t *rf_user_enable(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *user =
        controller->existing ? rf_controller_find(controller, name, NULL, &why) : act(controller, "enable", name, &why);
    rf_autojson json_t *entries = rf_revocations_of(controller, err);
    rf_autofree char *key = rf_spell_lower(name);
    if (!entries)
        return NULL;
    if (rf_error_code(why) == RF_USAGE && is_disabled(rf_entry_of(entries, key, NULL)))
        return free_name(controller, name, err);
    if (!user && controller->existing && rf_error_code(why) != RF_USAGE)
        user = assumed_user(controller, name);
    if (user && is_disabled(entry_of(entries, user)))
        return set_disabled(controller, user, false, NULL, err) < 0 ? NULL : login_result(user);
    return why ? pass_on(&why, err) : login_result(user);
}

json_t *rf_user_reset(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *user = act(controller, "reset", name, err);
    rf_autojson json_t *change =
        json_pack("{s:s*,s:s*}", "id", rf_json_string(user, "id"), "sid", rf_json_string(user, "sid"));
    if (!user || rf_revocations_set(controller, rf_json_string(user, "key"), change, err) < 0)
        return NULL;
    json_t *result = login_result(user);
    if (rf_json_true(user, "must_change"))
        add_portal(result, controller);
    return result;
}

json_t *rf_user_unlock(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *user = act(controller, "unlock", name, err);
    return user ? login_result(user) : NULL;
}

json_t *rf_user_set(const struct rf_node_guest *controller, const char *name, const json_t *changes, rf_error **err)
{
    json_t *request = json_pack("{s:s,s:s}", "action", "set", "name", name);
    json_object_update(request, (json_t *)changes);
    json_t *user = rf_controller_call(controller, request, RF_CONTROLLER_SECONDS, err);
    rf_autojson json_t *users = json_pack("[O*]", user);
    mark_disabled(controller, users);
    return user;
}
