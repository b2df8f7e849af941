/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/profile_users.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/guest/configure.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/user_entries.h"
#include "postinstall/office/controller.h"
#include "postinstall/office/enforce.h"
#include "postinstall/office/user_devices.h"
#include "postinstall/secrets/secret.h"

/* {USER: the members of the next entry}. A user whom an admin has enabled after the removal stays enabled, and one whom
 * an admin has disabled stays disabled after a return. */
static json_t *changes_of(const struct rf_node_guest *controller)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL), *accounts = rf_secret_accounts(controller);
    json_t *changes = json_object(), *listed;
    const char *user;
    json_object_foreach(accounts, user, listed)
    {
        const json_t *entry = json_object_get(entries, user);
        const bool gone = json_is_false(listed),
                   by_admin = rf_json_true(entry, "disabled") && !rf_json_true(entry, "by_profile");
        if (gone != rf_json_true(entry, "removed") && entry && !rf_entry_is_live(entry))
            json_object_set_new(changes, user, json_pack("{s:b}", "removed", gone));
        else if (gone != rf_json_true(entry, "removed"))
            json_object_set_new(changes, user,
                                json_pack("{s:b,s:b,s:b}", "removed", gone, "disabled", gone || by_admin, "by_profile",
                                          gone && !by_admin));
    }
    return changes;
}

bool rf_profile_users_changed(const struct rf_node_guest *guest)
{
    const struct rf_node_guest *controller = rf_revocations_domain(guest);
    rf_autojson json_t *changes = controller && rf_revocations_domain(controller) ? changes_of(controller) : NULL;
    return json_object_size(changes) > 0;
}

static enum rf_probe users_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return rf_profile_users_changed(arg) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

/* {changes: [TEXT], renamed: {NAME: {name, key, id, listed}}}: see preview() in the recipe's ad_profile.py. */
static json_t *preview_of(const struct rf_node_guest *controller, rf_error **err)
{
    return rf_account_ask(controller, json_pack("{s:s,s:O}", "action", "preview", "settings", controller->settings),
                          err);
}

static int store_change(const struct rf_node_guest *controller, const char *key, json_t *change, rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL);
    const json_t *entry = rf_entry_of(entries, key, rf_json_string(change, "id"));
    rf_autojson json_t *devices = rf_json_true(change, "disabled") ? rf_user_devices(controller, entry, key) : NULL;
    rf_autojson json_t *complete = json_copy(change);
    rf_user_devices_record(devices, complete, NULL);
    return rf_revocations_set(controller, key, complete, err);
}

/* `name` has left the profile, and stood for `account`, which has another name now. A namesake is not concerned. */
static int follow_rename(const struct rf_node_guest *controller, const char *name, const json_t *account,
                         rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL);
    const char *key = rf_json_field(account, "key"), *id = rf_json_field(account, "id");
    rf_autojson json_t *change =
        json_pack("{s:b,s:b,s:b,s:s}", "removed", true, "disabled", true, "by_profile", true, "id", id);
    if (!rf_json_true(account, "listed") && !rf_json_true(rf_entry_of(entries, key, id), "disabled") &&
        store_change(controller, key, change, err) < 0)
        return -1;
    return rf_secret_rename_account(controller, name, key, err);
}

/* For a controller that gives no preview. A name that was given up has left the profile. That disables whoever
 * has it now; and the user who had it, unless the profile lists that user's new name. */
static int disable_holders(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL), *accounts = rf_secret_accounts(controller);
    rf_autojson json_t *change = json_pack("{s:b,s:b}", "disabled", true, "by_profile", true);
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *newcomer = rf_controller_find(controller, name, NULL, &why);
    const char *renamed = rf_entry_successor(entries, name);
    if (!rf_json_true(accounts, renamed) && !rf_json_true(json_object_get(entries, renamed), "disabled") &&
        store_change(controller, renamed, change, err) < 0)
        return -1;
    json_object_set(change, "id", json_object_get(newcomer, "id"));
    return rf_error_code(why) == RF_USAGE ? 0 : store_change(controller, name, change, err);
}

static int update_user(const struct rf_node_guest *controller, const char *user, json_t *change, const json_t *preview,
                       rf_error **err)
{
    const json_t *account = json_object_get(json_object_get(preview, "renamed"), user);
    const bool given_up = rf_json_true(change, "removed") && !json_object_get(change, "disabled");
    if (account)
        return follow_rename(controller, user, account, err);
    if (given_up && disable_holders(controller, user, err) < 0)
        return -1;
    return store_change(controller, user, change, err);
}

/* Each guest's step `accounts` catches up on what is missed here. */
static int users_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *controller = arg;
    rf_autojson json_t *changes = changes_of(controller), *preview = preview_of(controller, NULL);
    const char *user;
    json_t *change;
    json_object_foreach(changes, user, change)
    {
        if (update_user(controller, user, change, preview, err) < 0)
            return -1;
    }
    json_decref(rf_enforce_everywhere(controller->node, env->runner, NULL));
    return 0;
}

static const struct rf_step_ops step_users = {"users", users_probe, users_apply, NULL};

static char *describe(const char *user, const json_t *change, const json_t *account)
{
    if (rf_json_true(account, "reused"))
        return rf_format("keep %s (a newcomer; the profile's user of that name was deleted)", user);
    if (account)
        return rf_format(rf_json_true(account, "listed") ? "keep %s (was %s in the profile)"
                                                         : "disable %s (was %s, who is no longer in the profile)",
                         rf_json_field(account, "name"), user);
    if (!json_object_get(change, "disabled"))
        return rf_format(rf_json_true(change, "removed") ? "disable %s unless the profile has the user's new name"
                                                         : "reuse the name %s",
                         user);
    return rf_format(rf_json_true(change, "removed")    ? "disable %s (no longer in the profile)"
                     : rf_json_true(change, "disabled") ? "keep %s disabled (by 'user disable')"
                                                        : "enable %s (in the profile again)",
                     user);
}

/* NULL if there is nothing to do. `preview` may be NULL. */
static char *title_of(const struct rf_node_guest *controller, const json_t *preview)
{
    rf_autojson json_t *changes = changes_of(controller);
    rf_autofree char *list = NULL;
    const char *user;
    json_t *change;
    json_object_foreach(changes, user, change)
    {
        rf_autofree char *text = describe(user, change, json_object_get(json_object_get(preview, "renamed"), user));
        rf_append(&list, "%s%s", list ? ", " : "", text);
    }
    return list ? rf_format("Update the users of %s: %s", controller->asked->name, list) : NULL;
}

void rf_profile_users_plan_add(const rf_node_model *model, rf_plan *plan)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autofree char *title = rf_revocations_domain(guest) == guest ? title_of(guest, NULL) : NULL;
        rf_autofree char *id = rf_format("users/%s", guest->asked->name);
        if (title)
            rf_plan_add(plan, &step_users, guest, RF_PHASE_NODE, id, "%s", title);
    }
}

static void explain_users(struct rf_step *step)
{
    rf_autojson json_t *preview = preview_of(step->arg, NULL);
    char *title = title_of(step->arg, preview);
    if (title) {
        free(step->title);
        step->title = rf_printable(title);
    }
}

static void explain_configure(struct rf_step *step)
{
    const struct rf_node_guest *guest = step->arg;
    if (rf_revocations_domain(guest) != guest || !json_array_size(json_object_get(guest->settings, "users")))
        return;
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *preview = preview_of(guest, &why);
    rf_autofree char *changes = rf_json_join(json_object_get(preview, "changes"), ", ");
    if (changes)
        rf_append(&step->title, ": %s", rf_printable(changes));
    else if (!preview)
        rf_append(&step->title, "; this adds the memberships that are new in settings.users, which %s cannot list %s",
                  guest->asked->name, rf_error_code(why) == RF_FAILED ? "now" : "with its present programs");
}

void rf_profile_users_explain(rf_plan *plan)
{
    for (struct rf_step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->ops == &step_users)
            explain_users(step);
        else if (step->ops == &rf_step_guest_configure && !step->done)
            explain_configure(step);
}
