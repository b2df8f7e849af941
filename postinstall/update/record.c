/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/record.h"

#include "base/core/config_file.h"
#include "base/core/installed.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/record.h"
#include "postinstall/model/support.h"
#include "postinstall/update/stale.h"
#include "postinstall/update/turn.h"

#include <string.h>

enum {
    OVERDUE_SECONDS = 3 * 24 * 3600,
    DEFERRED_SECONDS = 8 * 24 * 3600, /* a weekly window has passed by then */
    TURN_SECONDS = 3600,
    NAMES_SHOWN = 4,
};

json_t *rf_update_record(const char *root)
{
    rf_autojson json_t *record = rf_record_load(rf_record(root, RF_REC_UPDATE, NULL));
    return json_is_object(record) ? json_incref(record) : json_object();
}

int rf_update_record_save(const char *root, const json_t *record, rf_error **err)
{
    return rf_record_save(rf_record(root, RF_REC_UPDATE, NULL), record, err);
}

bool rf_update_rolled_back(const char *root, unsigned running)
{
    rf_autofree char *path = rf_format("%s" RF_UPDATE_MARK, root), *origin = rf_read_line(path);
    return origin && strtoul(origin, NULL, 10) != running;
}

static void add_problem(json_t *problems, const char *key, const char *message)
{
    json_array_append_new(problems, json_pack("{s:s,s:s,s:b}", "key", key, "message", message, "fails", false));
}

static void add_support(json_t *problems, const json_t *system, time_t now)
{
    rf_autofree char *warning = rf_support_warning((time_t)rf_json_integer(system, "end_of_support", 0), now);
    if (!warning)
        return;
    rf_autofree char *message =
        rf_format("the node's Debian %s %s; deploy an ISO with the next release (" RF_DOCS "/how-to/upgrade.md)",
                  rf_json_string(system, "version"), warning);
    add_problem(problems, "update/support", message);
}

/* Without a window, nothing but an administrator installs the deferred packages. */
static json_t *problems_of(const json_t *status, time_t now)
{
    json_t *problems = json_array();
    rf_autofree char *names = rf_update_names(json_object_get(status, "deferred"));
    rf_autofree char *waiting = rf_format(
        "updates that restart the cluster stack %s: %s; run 'sudo richtfest update'",
        rf_json_string(status, "window") ? "have waited for more than a week" : "need a maintenance window", names);
    if (*names && rf_json_true(status, "automatic") &&
        (!rf_json_string(status, "window") || now - rf_json_integer(status, "deferred_since", now) > DEFERRED_SECONDS))
        add_problem(problems, "update/stack", waiting);
    if (now - rf_json_integer(json_object_get(status, "turn"), "since", now) > TURN_SECONDS)
        add_problem(problems, "update/turn",
                    "this node has been in maintenance for more than an hour, and no other cluster member can update "
                    "or reboot; 'sudo richtfest status' shows the cause");
    add_support(problems, json_object_get(status, "system"), now);
    return problems;
}

static bool is_installing(const char *root, const json_t *record)
{
    rf_autofree char *lock = rf_format("%s" RF_RUN_DIR "/lock", root);
    rf_autofree char *holder = json_object_get(record, "unfinished") ? rf_lock_holder(lock) : NULL;
    return holder && strstr(holder, "richtfest update");
}

json_t *rf_update_status(const char *root, const rf_profile *profile, unsigned running, time_t now)
{
    json_t *status = rf_update_record(root);
    const json_int_t since = rf_json_integer(status, "since", now), succeeded = rf_json_integer(status, "succeeded", 0);
    const bool automatic = profile->updates.automatic;
    json_object_update_new(status,
                           json_pack("{s:b,s:s?,s:b,s:b}", "automatic", automatic, "window", profile->updates.window,
                                     "paused", automatic && rf_update_rolled_back(root, running), "overdue",
                                     automatic && now - (succeeded > since ? succeeded : since) > OVERDUE_SECONDS));
    json_object_update_new(status, rf_outdated_status(root));
    json_object_update_new(status,
                           json_pack("{s:o*,s:o*}", "turn", rf_turn_status(root), "system", rf_debian_support(root)));
    json_object_set_new(status, "check_failed", json_boolean(json_object_get(status, "check_error")));
    if (is_installing(root, status))
        json_object_set_new(status, "installing", json_true());
    json_object_set_new(status, "problems", problems_of(status, now));
    return status;
}

char *rf_update_names(const json_t *names)
{
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(names) && i < NAMES_SHOWN; i++)
        rf_append(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(names, i)) ?: "?");
    if (json_array_size(names) > NAMES_SHOWN)
        rf_append(&text, " and %zu more", json_array_size(names) - NAMES_SHOWN);
    return text;
}

static void append_reboot(char **text, const json_t *status)
{
    const json_t *reasons = json_object_get(status, "reboot_required");
    const char *window = rf_json_string(status, "window");
    rf_autofree char *names = rf_update_names(reasons);
    if (json_array_size(reasons))
        rf_append(text, "A reboot is required for %s; %s%srun 'sudo richtfest reboot'.\n", names,
                  window ? "wait for the maintenance window" : "", window ? ", or " : "");
    const json_t *guests = json_object_get(status, "outdated_guests");
    for (size_t i = 0; i < json_array_size(guests); i++)
        rf_append(text, "%s%s",
                  i ? ", " : "These guests still run a replaced QEMU: ", json_string_value(json_array_get(guests, i)));
    if (json_array_size(guests))
        rf_append(text, ". 'sudo richtfest guest reboot GUEST' starts the new one.\n");
}

static void append_cluster(char **text, const json_t *status)
{
    const json_t *turn = json_object_get(status, "turn");
    const char *waiting = rf_json_string(turn, "waiting");
    rf_autofree char *names = rf_update_names(json_object_get(status, "deferred"));
    rf_autofree char *since = rf_date_text((time_t)rf_json_integer(turn, "since", 0));
    if (*names)
        rf_append(text, "Updates of %s restart the cluster stack; %srun 'sudo richtfest update'.\n", names,
                  rf_json_string(status, "window") ? "wait for the maintenance window, or " : "");
    if (turn)
        rf_append(text, "In maintenance since %s (%s), so the other members wait%s%s.\n", since,
                  rf_json_string(turn, "command") ?: "richtfest update", waiting ? ": " : "", waiting ?: "");
}

char *rf_update_status_text(const json_t *status)
{
    const json_int_t succeeded = rf_json_integer(status, "succeeded", 0);
    const char *error = rf_json_string(status, "error"), *postponed = rf_json_string(status, "postponed");
    rf_autofree char *when = rf_date_text((time_t)succeeded),
                     *pending = rf_update_names(json_object_get(status, "pending"));
    rf_autofree char *count = rf_format("; %zu pending: ", json_array_size(json_object_get(status, "pending")));
    char *text = rf_format("Updates: %s, %s%s%s%s%s.\n", rf_json_true(status, "automatic") ? "automatic" : "manual",
                           succeeded ? "last run " : "not run yet", succeeded ? when : "",
                           rf_json_true(status, "overdue") ? " (OVERDUE)" : "", *pending ? count : "", pending);
    if (rf_json_true(status, "paused"))
        rf_append(&text, "Automatic updates are paused after a rollback; 'sudo richtfest update' resumes them.\n");
    if (error)
        rf_append(&text, "The last update failed: %s\n", error);
    else if (rf_json_string(status, "check_error"))
        rf_append(&text, "Pending updates may be missing here: %s\n", rf_json_string(status, "check_error"));
    if (postponed)
        rf_append(&text, "Maintenance is postponed: %s\n", postponed);
    append_cluster(&text, status);
    append_reboot(&text, status);
    return text;
}
