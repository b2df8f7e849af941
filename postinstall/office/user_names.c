/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_names.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/user_entries.h"
#include "postinstall/network/vpn.h"
#include "postinstall/office/controller.h"
#include "postinstall/office/user_devices.h"
#include "postinstall/office/user_file.h"
#include "postinstall/office/users.h"
#include "profiles/values/system_names.h"

#include <string.h>

static bool is_same(const json_t *user, const json_t *other)
{
    return json_equal(json_object_get(user, "id"), json_object_get(other, "id"));
}

/* For rf_entry_change: an empty or missing member must not replace a known one. */
static json_t *identifiers(const json_t *user)
{
    const char *id = rf_json_string(user, "id"), *sid = rf_json_string(user, "sid");
    return json_pack("{s:s*,s:s*}", "id", id && *id ? id : NULL, "sid", sid && *sid ? sid : NULL);
}

/* The last holder of a name that no account has: as the controller knows it, or else {key, id} with "gone". */
static json_t *last_holder(const struct rf_node_guest *controller, const json_t *entries, const char *name,
                           rf_error **err)
{
    rf_autofree char *lower = rf_spell_lower(name);
    const char *key = rf_entry_retired_as(entries, lower) ?: rf_entry_successor(entries, lower);
    const json_t *entry = json_object_get(entries, key);
    rf_autoerror rf_error *why = NULL;
    json_t *user = rf_controller_find(controller, name, rf_json_string(entry, "id"), &why);
    if (!user && rf_error_code(why) == RF_USAGE && rf_entry_is_live(entry))
        return json_pack("{s:s,s:s,s:s*,s:b}", "name", name, "key", key, "id", rf_json_string(entry, "id"), "gone",
                         true);
    if (!user && err)
        *err = RF_STEAL(why);
    return user;
}

/* By name, or else the last holder, with "earlier". */
static json_t *find(const struct rf_node_guest *controller, const json_t *entries, const char *name, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    json_t *user = rf_controller_find(controller, name, NULL, &why);
    if (user)
        return user;
    if (rf_error_code(why) != RF_USAGE) {
        if (err)
            *err = RF_STEAL(why);
        return NULL;
    }
    user = last_holder(controller, entries, name, err);
    json_object_set(user, "earlier", json_true());
    return user;
}

/* {name, key} if the controller would accept the name. Without `to` it chooses that of a retired account. */
static json_t *checked_name(const struct rf_node_guest *controller, const json_t *user, const char *to, rf_error **err)
{
    json_t *request =
        json_pack("{s:s,s:s,s:s*}", "action", "check-name", "name", rf_json_string(user, "name"), "to", to);
    return rf_controller_call(controller, request, RF_CONTROLLER_SECONDS, err);
}

static void record_name(json_t *entries, const json_t *user, const json_t *target, bool retired)
{
    rf_autofree char *key = rf_format("/name/%s", rf_json_string(user, "id") ?: "");
    rf_autojson json_t *change = identifiers(user);
    rf_entry_change(entries, rf_json_string(target, "key"), change);
    json_object_set_new(entries, key,
                        json_pack("{s:I,s:b,s:s,s:b}", "at", rf_entry_next_time(json_object_get(entries, key)),
                                  "disabled", false, "value", rf_json_string(target, "name"), "retired", retired));
    rf_autofree char *lasting = rf_format("/retired/%s", rf_json_string(user, "id") ?: "");
    if (retired) /* a later rename replaces the other entry */
        json_object_set_new(entries, lasting, json_deep_copy(json_object_get(entries, key)));
}

/* Before the members, which read the names from the directory. A failure leaves the controller pending. */
static int rename_in_domain(const struct rf_node_guest *controller, const json_t *entries, const json_t *user,
                            const json_t *target, rf_error **err)
{
    json_t *request = json_pack("{s:s,s:O}", "action", "sync", "revocations", entries);
    rf_autojson json_t *reply = rf_controller_call(controller, request, RF_CONTROLLER_SECONDS, NULL);
    rf_autojson json_t *now = reply ? rf_controller_find(controller, NULL, rf_json_string(user, "id"), NULL) : NULL;
    if (now && !json_equal(json_object_get(now, "key"), json_object_get(target, "key")))
        return rf_fail(err, RF_FAILED,
                       "the domain has refused the name %s; see the warning of %s in 'richtfest status'",
                       rf_json_string(target, "name"), controller->asked->name);
    return 0;
}

static bool is_in_profile(const struct rf_node_guest *controller, const char *name)
{
    const json_t *users = json_object_get(controller->settings, "users");
    for (size_t i = 0; i < json_array_size(users); i++)
        if (strcasecmp(rf_json_string(json_array_get(users, i), "name") ?: "", name) == 0)
            return true;
    return false;
}

static json_t *steps_after_rename(const struct rf_node_guest *controller, const char *from, const char *to,
                                  const json_t *peers)
{
    json_t *steps = json_pack("[o]", json_sprintf("Have the user log in as %s, also on phones and sync clients.", to));
    if (is_in_profile(controller, from))
        json_array_append_new(steps, json_sprintf("Replace %s with %s in the profile's settings.users.", from, to));
    for (size_t i = 0; i < json_array_size(peers); i++)
        json_array_append_new(steps, json_sprintf("Set `user: %s` for the VPN peer %s in the profile.", to,
                                                  json_string_value(json_array_get(peers, i))));
    return steps;
}

static int check_new_name(const json_t *entries, const json_t *user, const char *to, rf_error **err)
{
    rf_autojson json_t *given = json_pack("{s:s}", "name", to), *valid = rf_user_checked(given, err);
    if (!valid)
        return -1;
    rf_autofree char *key = rf_spell_lower(to);
    const json_t *holder = json_object_get(entries, key);
    if (!rf_json_is(valid, "name", to) || rf_is_system_account(key))
        return rf_fail(err, RF_USAGE, "'%s' has spaces or is a system account of Debian; choose another name", to);
    if (rf_json_true(user, "earlier") && (rf_json_true(user, "gone") || !rf_json_is(user, "key", key)))
        return rf_fail(err, RF_USAGE, "the domain has no such user any more; see 'richtfest user list'");
    if (rf_entry_is_live(holder) && rf_json_true(holder, "disabled") && !is_same(holder, user))
        return rf_fail(err, RF_USAGE,
                       "'%s' was disabled and still holds that name; run 'richtfest user retire %s' first", to, to);
    return 0;
}

json_t *rf_user_rename(const struct rf_node_guest *controller, const char *name, const char *to, rf_error **err)
{
    rf_autojson json_t *read = rf_revocations_of(controller, err), *entries = json_deep_copy(read);
    rf_autojson json_t *user = entries ? find(controller, entries, name, err) : NULL;
    if (!user || check_new_name(entries, user, to, err) < 0)
        return NULL;
    rf_autojson json_t *target = checked_name(controller, user, to, err), *change = identifiers(user);
    if (!target)
        return NULL;
    const char *key = rf_json_string(user, "key");
    rf_autojson json_t *devices =
        rf_user_devices(controller, rf_entry_of(entries, key, rf_json_string(user, "id")), key);
    rf_user_devices_record(devices, change, NULL);
    rf_entry_change(entries, key, change);
    record_name(entries, user, target, false);
    if (rf_revocations_store(controller, read, entries, err) < 0 ||
        rename_in_domain(controller, entries, user, target, err) < 0)
        return NULL;
    json_t *steps = steps_after_rename(controller, name, to, json_object_get(devices, "peers"));
    if (rf_json_true(user, "disabled"))
        json_array_set_new(steps, 0, json_sprintf("The account stays disabled until 'richtfest user enable %s'.", to));
    return json_pack("{s:s,s:s,s:o}", "name", to, "previous", name, "manual", steps);
}

static bool has_other_heir(const json_t *entry, const json_t *heir)
{
    const char *earlier = rf_json_string(entry, "heir");
    return heir && earlier && *earlier && strcmp(earlier, rf_json_string(heir, "id") ?: "") != 0;
}

/* Whether a guest lacks the latest entries, or still has files to hand over for the person with that one. */
static bool is_unfinished(const struct rf_node_guest *controller, const json_t *entry)
{
    const rf_node_model *model = controller->node;
    rf_autojson json_t *pending = rf_users_pending(controller);
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_autofree char *reason = rf_revocations_handover(&model->guests[i], rf_json_string(entry, "id"));
        if (reason)
            return true;
    }
    return json_array_size(pending);
}

static json_t *find_heir(const struct rf_node_guest *controller, const json_t *entries, const json_t *user,
                         const char *name, rf_error **err)
{
    rf_autojson json_t *heir = rf_controller_find(controller, name, NULL, err);
    const json_t *entry = rf_entry_of(entries, rf_json_string(heir, "key"), rf_json_string(heir, "id"));
    const json_t *own = rf_entry_of(entries, rf_json_string(user, "key"), rf_json_string(user, "id"));
    if (!heir)
        return NULL;
    if (has_other_heir(own, heir) && !is_unfinished(controller, own))
        rf_fail(err, RF_USAGE,
                "the files were already handed over; move the folders from-%s from the colleague who has them",
                rf_json_string(user, "name"));
    else if (is_same(heir, user) || rf_json_true(heir, "disabled") || rf_json_true(heir, "expired") ||
             rf_json_true(heir, "service") || rf_json_true(entry, "disabled"))
        rf_fail(err, RF_USAGE, "%s cannot take over the files; name a colleague who can log in", name);
    else if (!*(rf_json_string(user, "id") ?: ""))
        rf_fail(err, RF_USAGE, "the account is deleted and its GUID is unknown; leave out --to, and move the files");
    else
        return RF_STEAL(heir);
    return NULL;
}

static bool repeats_pending(const struct rf_node_guest *controller, const json_t *entry, const char *heir)
{
    if (!is_unfinished(controller, entry))
        return false;
    rf_autojson json_t *found = heir ? rf_controller_find(controller, heir, NULL, NULL) : NULL;
    return !heir || json_equal(json_object_get(found, "id"), json_object_get(entry, "heir"));
}

/* A name that was given up may since have had a holder whom another tool has renamed or deleted. So it stands for its
 * former holder only while the same retirement is pending. */
static int check_retirable(const struct rf_node_guest *controller, const json_t *entries, const json_t *user,
                           const char *name, const char *heir, rf_error **err)
{
    const json_t *entry = rf_entry_of(entries, rf_json_string(user, "key"), rf_json_string(user, "id"));
    const bool retired = rf_json_integer(entry, "retired", 0);
    const char *present = rf_json_string(user, rf_json_true(user, "gone") ? "key" : "name");
    rf_autofree char *key = rf_spell_lower(name);
    const bool holds_name = entry == json_object_get(entries, key) &&
                            (rf_json_true(user, "gone") || (rf_json_true(entry, "disabled") && !retired));
    if (!rf_json_true(user, "earlier") || holds_name || rf_entry_retired_as(entries, key) ||
        (retired && repeats_pending(controller, entry, heir)))
        return 0;
    return rf_fail(err, RF_USAGE,
                   "the domain has no user '%s'; a former one is %s %s. If you mean that person, use that name", name,
                   retired ? "already retired as" : "now called", present);
}

static int revoke_peers(const rf_node_model *model, const json_t *peers, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(peers); i++) {
        const struct rf_peer *peer =
            rf_vpn_peer_named(model->profile, json_string_value(json_array_get(peers, i)), err);
        if (!peer || rf_vpn_revoke(model, peer, err) < 0)
            return -1;
    }
    return 0;
}

static json_t *steps_after_retiring(const struct rf_node_guest *controller, const char *name, const json_t *peers)
{
    json_t *steps = json_array();
    if (controller->existing)
        json_array_append_new(steps, json_sprintf("Disable the account in %s, and rename or delete it there before you "
                                                  "reuse the name.",
                                                  controller->zone));
    if (is_in_profile(controller, name))
        json_array_append_new(steps,
                              json_sprintf("Remove %s from the profile's settings.users, and apply it before you "
                                           "reuse the name.",
                                           name));
    for (size_t i = 0; i < json_array_size(peers); i++)
        json_array_append_new(steps, json_sprintf("Remove the VPN peer %s from the profile, and run 'richtfest state "
                                                  "export': an older export restores its key.",
                                                  json_string_value(json_array_get(peers, i))));
    return steps;
}

/* A repetition keeps the time, which orders the handovers, and the heir unless it names another. */
static json_t *retirement(const json_t *entry, const json_t *user, const json_t *heir)
{
    json_t *change = identifiers(user);
    json_object_update_new(change, json_pack("{s:b,s:b,s:I,s:s*}", "disabled", true, "by_profile", false, "retired",
                                             rf_json_integer(entry, "retired", 0) ?: rf_entry_next_time(NULL), "heir",
                                             rf_json_string(heir, "id")));
    return change;
}

/* Without an account there is no name to move the entry to. */
static int store_retirement(const struct rf_node_guest *controller, const json_t *read, const json_t *user,
                            const json_t *target, const json_t *change, rf_error **err)
{
    rf_autojson json_t *entries = json_deep_copy(read);
    const char *key = rf_json_string(user, "key");
    rf_entry_change(entries, key, change);
    if (target)
        record_name(entries, user, target, true);
    else if (rf_json_true(user, "gone") && !strchr(key, ':'))
        rf_entry_move(entries, key, NULL);
    if (rf_revocations_store(controller, read, entries, err) < 0)
        return -1;
    return target ? rename_in_domain(controller, entries, user, target, err) : 0;
}

static int check_cancellable(const struct rf_node_guest *controller, const json_t *entry, const char *name,
                             rf_error **err)
{
    if (rf_json_integer(entry, "retired", 0) && (!*rf_json_field(entry, "heir") || is_unfinished(controller, entry)))
        return 0;
    return rf_fail(err, RF_USAGE, "%s has no unfinished handover to cancel", name);
}

/* After the first time, a peer with one of the names may be a newcomer's. */
static json_t *devices_to_revoke(const struct rf_node_guest *controller, const json_t *entry, const char *name)
{
    rf_autofree char *key = rf_spell_lower(name);
    return rf_json_integer(entry, "retired", 0) ? json_pack("{s:[]}", "peers")
                                                : rf_user_devices(controller, entry, key);
}

json_t *rf_user_retire(const struct rf_node_guest *controller, const char *name, const char *heir, bool cancel,
                       rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(controller, err);
    rf_autojson json_t *user = entries ? find(controller, entries, name, err) : NULL;
    if (!user || check_retirable(controller, entries, user, name, heir, err) < 0)
        return NULL;
    const json_t *entry = rf_entry_of(entries, rf_json_string(user, "key"), rf_json_string(user, "id"));
    const bool renames = !controller->existing && !rf_json_true(user, "gone");
    rf_autojson json_t *colleague = heir ? find_heir(controller, entries, user, heir, err) : NULL;
    if ((heir && !colleague) || (cancel && check_cancellable(controller, entry, name, err) < 0))
        return NULL;
    rf_autojson json_t *target = renames ? checked_name(controller, user, NULL, err) : NULL;
    if (renames && !target)
        return NULL;
    rf_autojson json_t *devices = devices_to_revoke(controller, entry, name),
                       *change = retirement(entry, user, colleague);
    const json_t *peers = json_object_get(devices, "peers");
    const char *note =
        has_other_heir(entry, colleague) ? "the earlier colleague keeps the files that were already handed over" : NULL;
    rf_autojson json_t *result =
        json_pack("{s:s*,s:s,s:s,s:s*,s:s?,s:O,s:o}", "note", note, "name", rf_json_string(target ?: user, "name"),
                  "previous", name, "id", rf_json_string(user, "id"), "heir", rf_json_string(colleague, "name"),
                  "peers", peers, "manual", steps_after_retiring(controller, name, peers));
    rf_user_devices_record(devices, change, result);
    if (cancel)
        json_object_set_new(change, "heir", json_string(""));
    if (revoke_peers(controller->node, peers, err) < 0 ||
        store_retirement(controller, entries, user, target, change, err) < 0)
        return NULL;
    return RF_STEAL(result);
}
