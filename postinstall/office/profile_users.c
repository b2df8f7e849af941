/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/profile_users.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/user_entries.h"
#include "postinstall/office/controller.h"
#include "postinstall/office/enforce.h"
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

/* A name that was given up has left the profile. That disables whoever has it now; and the user who had it, unless the
 * profile lists that user's new name. */
static int disable_holders(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL), *accounts = rf_secret_accounts(controller);
    rf_autojson json_t *change = json_pack("{s:b,s:b}", "disabled", true, "by_profile", true);
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *newcomer = rf_controller_find(controller, name, NULL, &why);
    const char *renamed = rf_entry_successor(entries, name);
    if (!rf_json_true(accounts, renamed) && !rf_json_true(json_object_get(entries, renamed), "disabled") &&
        rf_revocations_set(controller, renamed, change, err) < 0)
        return -1;
    json_object_set(change, "id", json_object_get(newcomer, "id"));
    return rf_error_code(why) == RF_USAGE ? 0 : rf_revocations_set(controller, name, change, err);
}

/* Each guest's step `accounts` catches up on what is missed here. */
static int users_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *controller = arg;
    rf_autojson json_t *changes = changes_of(controller);
    const char *user;
    json_t *change;
    json_object_foreach(changes, user, change)
    {
        const bool given_up = rf_json_true(change, "removed") && !json_object_get(change, "disabled");
        if ((given_up && disable_holders(controller, user, err) < 0) ||
            rf_revocations_set(controller, user, change, err) < 0)
            return -1;
    }
    json_decref(rf_enforce_everywhere(controller->node, env->runner));
    return 0;
}

static const struct rf_step_ops step_users = {"users", users_probe, users_apply, NULL};

static char *title_of(const struct rf_node_guest *controller)
{
    rf_autojson json_t *changes = changes_of(controller);
    char *title = NULL;
    const char *user;
    json_t *change;
    json_object_foreach(changes, user, change)
    {
        if (!json_object_get(change, "disabled"))
            rf_append(&title,
                      rf_json_true(change, "removed") ? "%sdisable %s unless the profile has the user's new name"
                                                      : "%sreuse the name %s",
                      title ? ", " : "", user);
        else
            rf_append(&title,
                      rf_json_true(change, "removed")    ? "%sdisable %s (no longer in the profile)"
                      : rf_json_true(change, "disabled") ? "%skeep %s disabled (by 'user disable')"
                                                         : "%senable %s (in the profile again)",
                      title ? ", " : "", user);
    }
    return title;
}

void rf_profile_users_plan_add(const rf_node_model *model, rf_plan *plan)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autofree char *title = rf_revocations_domain(guest) == guest ? title_of(guest) : NULL;
        rf_autofree char *id = rf_format("users/%s", guest->asked->name);
        if (title)
            rf_plan_add(plan, &step_users, guest, RF_PHASE_NODE, id, "Update the users of %s: %s", guest->asked->name,
                        title);
    }
}
