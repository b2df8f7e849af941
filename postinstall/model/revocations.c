/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/revocations.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/record.h"
#include "postinstall/model/user_entries.h"

#include <string.h>

/* On the encrypted volume, if there is one. The suffix keeps the leader's copy from replacing it. */
#define VPN_KEYS "@vpn"
#define ADMINS "@admins"
#define AT_MAX ((json_int_t)1 << 53)

static bool is_newer(const json_t *entry, const json_t *known)
{
    const json_int_t at = rf_json_integer(entry, "at", 0);
    return at > rf_json_integer(known, "at", 0) && at < AT_MAX && json_is_boolean(json_object_get(entry, "disabled"));
}

json_t *rf_revocations_newer(const json_t *known, const json_t *offered)
{
    json_t *newer = json_object(), *entries, *entry;
    const char *controller, *user;
    json_object_foreach((json_t *)offered, controller, entries)
    {
        rf_autojson json_t *found = json_object();
        json_object_foreach(entries, user, entry)
        {
            if (is_newer(entry, json_object_get(json_object_get(known, controller), user)))
                json_object_set_new(found, user, json_deep_copy(entry));
        }
        if (json_object_size(found))
            json_object_set(newer, controller, found);
    }
    return newer;
}

/* Returns whether `list` has changed. */
static bool add_newer(json_t *list, const json_t *offered)
{
    rf_autojson json_t *newer = rf_revocations_newer(list, offered);
    json_object_update_recursive(list, newer);
    return json_object_size(newer) > 0;
}

static json_t *load_own(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_record(model->root, RF_REC_REVOCATIONS, NULL));
    rf_autojson json_t *list = rf_record_exists(rf_record(model->root, RF_REC_REVOCATIONS, NULL))
                                   ? rf_record_load(rf_record(model->root, RF_REC_REVOCATIONS, NULL))
                                   : json_object();
    if (json_is_object(list))
        return RF_STEAL(list);
    rf_fail(err, RF_FAILED, "cannot read %s; delete it, and 'richtfest user list' fetches the controller's copy", path);
    return NULL;
}

json_t *rf_revocations_load(const rf_node_model *model, rf_error **err)
{
    json_t *list = load_own(model, err);
    if (list && model->cluster)
        add_newer(list, rf_cluster_setting(model->cluster, RF_REVOCATIONS_SETTING));
    return list;
}

static int merge_locked(const rf_node_model *model, const json_t *offered, rf_error **err)
{
    rf_autojson json_t *list = load_own(model, err);
    if (!list || !add_newer(list, offered))
        return list ? 0 : -1;
    return rf_record_save(rf_record(model->root, RF_REC_REVOCATIONS, NULL), list, err);
}

int rf_revocations_merge(const rf_node_model *model, const json_t *offered, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    return rf_record_lock(rf_record(model->root, RF_LOCK_REVOCATIONS, NULL), "richtfest user", &lock, err) < 0
               ? -1
               : merge_locked(model, offered, err);
}

static int store_locked(const struct rf_node_guest *controller, const json_t *entries, rf_error **err)
{
    rf_autojson json_t *offered = json_pack("{s:O}", controller->asked->name, entries);
    return merge_locked(controller->node, offered, err);
}

int rf_revocations_store(const struct rf_node_guest *controller, const json_t *read, const json_t *entries,
                         rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *now =
        rf_record_lock(rf_record(controller->node->root, RF_LOCK_REVOCATIONS, NULL), "richtfest user", &lock, err) < 0
            ? NULL
            : rf_revocations_of(controller, err);
    const char *key;
    json_t *entry;
    if (!now)
        return -1;
    json_object_foreach((json_t *)entries, key, entry)
    {
        if (is_newer(entry, json_object_get(read, key)) &&
            is_newer(json_object_get(now, key), json_object_get(read, key)))
            return rf_fail(err, RF_FAILED,
                           "another command has just changed this user; check 'richtfest user list', "
                           "and try again");
    }
    return store_locked(controller, entries, err);
}

int rf_revocations_set(const struct rf_node_guest *controller, const char *user, const json_t *change, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_record_lock(rf_record(controller->node->root, RF_LOCK_REVOCATIONS, NULL), "richtfest user", &lock, err) < 0)
        return -1;
    rf_autojson json_t *entries = rf_revocations_of(controller, err), *name = json_string(user);
    if (!entries)
        return -1;
    if (!name)
        return rf_fail(err, RF_USAGE, "the user name is not UTF-8");
    rf_entry_change(entries, user, change);
    return store_locked(controller, entries, err);
}

bool rf_revocations_block(const rf_node_model *model, const char *user, const char *device)
{
    rf_autojson json_t *list = rf_revocations_load(model, NULL);
    for (size_t i = 0; i < model->profile->guests_count; i++)
        if (rf_entries_block(json_object_get(list, model->profile->guests[i].name), user, device))
            return true;
    for (size_t i = 0; i < model->profile->directories_count; i++)
        if (rf_entries_block(json_object_get(list, model->profile->directories[i].name), user, device))
            return true;
    return !list;
}

bool rf_revocations_disabled(const rf_node_model *model, const char *user)
{
    return rf_revocations_block(model, user, "");
}

int rf_revocations_add_key(const rf_node_model *model, const char *key, rf_error **err)
{
    rf_autojson json_t *offered =
        json_pack("{s:{s:{s:I,s:b}}}", VPN_KEYS, key, "at", rf_entry_next_time(NULL), "disabled", true);
    return rf_revocations_merge(model, offered, err);
}

bool rf_revocations_has_key(const rf_node_model *model, const char *key)
{
    rf_autojson json_t *list = rf_revocations_load(model, NULL);
    return json_object_get(json_object_get(list, VPN_KEYS), key);
}

json_int_t rf_rotation_time(const rf_node_model *model)
{
    rf_autojson json_t *list = rf_revocations_load(model, NULL);
    return rf_json_integer(json_object_get(json_object_get(list, ADMINS), "rotation"), "at", 0);
}

int rf_rotation_record(const rf_node_model *model, rf_error **err)
{
    rf_autojson json_t *previous = json_pack("{s:I}", "at", rf_rotation_time(model));
    rf_autojson json_t *offered =
        json_pack("{s:{s:{s:I,s:b}}}", ADMINS, "rotation", "at", rf_entry_next_time(previous), "disabled", true);
    return rf_revocations_merge(model, offered, err);
}

const struct rf_node_guest *rf_revocations_domain(const struct rf_node_guest *guest)
{
    if (!guest->existing && (!guest->recipe || !json_array_size(guest->recipe->account)))
        return NULL;
    return rf_controller_of(guest);
}

json_t *rf_revocations_of(const struct rf_node_guest *guest, rf_error **err)
{
    const struct rf_node_guest *controller = rf_revocations_domain(guest);
    if (!controller)
        return json_object();
    rf_autojson json_t *list = rf_revocations_load(guest->node, err);
    json_t *entries = list ? json_incref(json_object_get(list, controller->asked->name)) ?: json_object() : NULL,
           *entry;
    const char *key;
    void *next;
    json_object_foreach_safe(entries, next, key, entry)
    {
        if (guest != controller && *key == '/')
            json_object_del(entries, key);
    }
    return entries;
}

char *rf_revocations_stamp(const struct rf_node_guest *guest, const json_t *entries)
{
    rf_autofree char *text = json_dumps(entries, JSON_COMPACT | JSON_SORT_KEYS), *born = rf_guest_born(guest);
    char *stamp = rf_alloc(RF_SHA256_HEX);
    rf_append(&text, "%s", born ?: "");
    rf_sha256(text, strlen(text), stamp);
    return stamp;
}

/* The first failure is kept, because an alert with a changed text is sent again. */
int rf_revocations_record(const struct rf_node_guest *guest, const char *stamp, const char *failure,
                          const json_t *handovers, rf_error **err)
{
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_REVOKED), "failure");
    rf_autojson json_t *record =
        json_pack("{s:s*,s:s*,s:O*}", "applied", stamp, "failure", failure, "handovers", handovers);
    if (failure && (known || !rf_revocations_pending(guest)))
        return 0;
    return rf_record_save(rf_guest_record(guest, RF_REC_REVOKED), record, err);
}

bool rf_revocations_pending(const struct rf_node_guest *guest)
{
    rf_autojson json_t *entries = rf_revocations_of(guest, NULL);
    if (!json_object_size(entries))
        return !entries;
    rf_autofree char *stamp = rf_revocations_stamp(guest, entries),
                     *applied = rf_record_string(rf_guest_record(guest, RF_REC_REVOKED), "applied");
    return !applied || strcmp(applied, stamp) != 0;
}

char *rf_revocations_handover(const struct rf_node_guest *guest, const char *id)
{
    rf_autojson json_t *record = id ? rf_record_load(rf_guest_record(guest, RF_REC_REVOKED)) : NULL;
    return record ? rf_strdup(rf_json_string(json_object_get(record, "handovers"), id)) : NULL;
}

char *rf_revocations_failure(const struct rf_node_guest *guest)
{
    return rf_revocations_pending(guest) ? rf_record_string(rf_guest_record(guest, RF_REC_REVOKED), "failure") : NULL;
}
