/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/users.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/revocations.h"

#include <string.h>

enum { CALL_SECONDS = 60, FIND_SECONDS = 10, LIST_PAGES_MAX = 1000 };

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

/* Takes over `request`. */
static json_t *call(const struct rf_node_guest *controller, json_t *request, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *owned = request;
    if (controller->existing) {
        rf_fail(err, RF_BAD_PROFILE,
                "manage the users of %s with that domain's own tools; here, 'user disable' and 'user enable' control "
                "only the guests and the VPN",
                controller->zone);
        return NULL;
    }
    rf_autoagent rf_agent *agent = rf_agent_anywhere(controller);
    if (rf_domain_portal(controller))
        json_object_set(owned, "must_change", json_true());
    if (owned)
        return rf_account_call(controller, agent, owned, seconds, err);
    rf_fail(err, RF_USAGE, "the user name is not UTF-8");
    return NULL;
}

static json_t *pending_guests(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    json_t *names = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (rf_revocations_domain(guest) == controller && rf_guest_settled(guest) && rf_revocations_pending(guest))
            json_array_append_new(names, json_string(guest->asked->name));
    return names;
}

/* The members refuse such a user even if another tool has enabled the account in the domain. */
static void mark_disabled(const struct rf_node_guest *controller, json_t *users)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL);
    for (size_t i = 0; i < json_array_size(users); i++) {
        json_t *user = json_array_get(users, i);
        if (json_is_true(json_object_get(json_object_get(entries, rf_json_string(user, "key")), "disabled")))
            json_object_set(user, "disabled", json_true());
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
        if (!(page = call(controller, request, CALL_SECONDS, err)))
            return NULL;
        json_array_extend(users, json_object_get(page, "users"));
    }
    mark_disabled(controller, users);
    return json_pack("{s:O,s:O*,s:o}", "users", users, "groups", json_object_get(page, "groups"), "pending",
                     pending_guests(controller));
}

static int set_disabled(const struct rf_node_guest *controller, const json_t *user, bool disabled, rf_error **err)
{
    rf_autojson json_t *change =
        json_pack("{s:b,s:b,s:s*}", "disabled", disabled, "by_profile", false, "id", rf_json_string(user, "id"));
    return rf_revocations_set(controller, rf_json_string(user, "key"), change, err);
}

static void add_portal(json_t *result, const struct rf_node_guest *controller)
{
    if (rf_domain_portal(controller))
        json_object_set_new(result, "portal", json_sprintf("https://%s/", rf_domain_portal(controller)));
}

/* The controller gets the names with entries, because a new account would inherit their data in the applications. */
json_t *rf_users_add(const struct rf_node_guest *controller, const json_t *users, const json_t *options, rf_error **err)
{
    json_t *entries = rf_revocations_of(controller, err);
    if (!entries)
        return NULL;
    json_t *request = json_pack("{s:s,s:O,s:o}", "action", "add", "users", users, "revocations", entries);
    json_object_update(request, (json_t *)options);
    json_t *reply = call(controller, request, CALL_SECONDS + (unsigned)json_array_size(users), err);
    add_portal(reply, controller);
    return reply;
}

static json_t *act(const struct rf_node_guest *controller, const char *action, const char *name, unsigned seconds,
                   rf_error **err)
{
    return call(controller, json_pack("{s:s,s:s}", "action", action, "name", name), seconds, err);
}

static json_t *result_of(const json_t *user)
{
    return json_pack("{s:s?,s:s*}", "name", rf_json_string(user, "name"), "password", rf_json_string(user, "password"));
}

/* Stands in for the controller's reply, if the profile would accept the name. */
static json_t *assumed_user(const char *name)
{
    const struct rf_recipe_setting setting = {.type = rf_setting_type("accounts")};
    rf_autofree char *key = rf_spell_lower(name);
    rf_autojson json_t *users = json_pack("[{s:s}]", "name", key);
    rf_autofree char *wrong = users ? rf_setting_wrong(&setting, users) : NULL;
    return wrong ? NULL : json_pack("{s:s,s:s}", "name", name, "key", key);
}

static json_t *pass_on(rf_error **why, rf_error **err)
{
    if (err)
        *err = RF_STEAL(*why);
    return NULL;
}

json_t *rf_user_disable(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *user = act(controller, "find", name, FIND_SECONDS, &why);
    if (!user && (rf_error_code(why) == RF_USAGE || !(user = assumed_user(name))))
        return pass_on(&why, err);
    return set_disabled(controller, user, true, err) < 0 ? NULL : result_of(user);
}

/* An entry ends sessions, so a user who was not disabled gets none. A name without an account is released. */
json_t *rf_user_enable(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *user = act(controller, "enable", name, CALL_SECONDS, &why);
    rf_autojson json_t *entries = rf_revocations_of(controller, err);
    if (!entries)
        return NULL;
    if (rf_error_code(why) == RF_USAGE || controller->existing)
        user = assumed_user(name);
    if (json_is_true(json_object_get(json_object_get(entries, rf_json_string(user, "key")), "disabled")))
        return set_disabled(controller, user, false, err) < 0 ? NULL : result_of(user);
    return why ? pass_on(&why, err) : result_of(user);
}

json_t *rf_user_reset(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *user = act(controller, "reset", name, CALL_SECONDS, err);
    rf_autojson json_t *change = json_pack("{s:s*}", "id", rf_json_string(user, "id"));
    if (!user || rf_revocations_set(controller, rf_json_string(user, "key"), change, err) < 0)
        return NULL;
    json_t *result = result_of(user);
    if (json_is_true(json_object_get(user, "must_change")))
        add_portal(result, controller);
    return result;
}

json_t *rf_user_unlock(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *user = act(controller, "unlock", name, CALL_SECONDS, err);
    return user ? result_of(user) : NULL;
}
