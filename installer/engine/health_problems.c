/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Messages hold no figure that changes by itself, because a changed message is sent again. */
#include "base/core/memory.h"
#include "installer/engine/health_report.h"
#include "installer/status/last_run.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/update/record.h"
#include "raid/disk/arrays.h"

#include <string.h>

enum { FULL_PERCENT = 90, REBOOT_SECONDS = 8 * 24 * 3600 /* a weekly window has passed by then */ };

static const char *text_of(const json_t *object, const char *key)
{
    return rf_json_string(object, key) ?: "";
}

static void add_array(json_t *problems, json_t *array)
{
    rf_autojson json_t *alone = json_pack("[O]", array);
    rf_autofree char *key = rf_format("md/%s", text_of(array, "name"));
    rf_autofree char *failed = rf_update_names(json_object_get(array, "failed"));
    if (!rf_arrays_well(alone))
        rf_problem_set(problems, key, "array %s needs attention: it is %s, with %lld of %lld members working%s%s",
                       text_of(array, "name"), text_of(array, "state"), rf_json_integer(array, "working", 0),
                       rf_json_integer(array, "members", 0), *failed ? "; faulty: " : "", failed);
}

static void add_disk(json_t *problems, json_t *disk)
{
    rf_autofree char *key = rf_format("disk/%lld", rf_json_integer(disk, "member", 0));
    if (json_is_false(json_object_get(disk, "well")))
        rf_problem_set(problems, key, "disk %lld (%s) cannot boot the node on its own: %s",
                       rf_json_integer(disk, "member", 0), rf_json_string(disk, "identity") ?: "missing",
                       text_of(disk, "why"));
}

static void add_smart(json_t *problems, json_t *disk)
{
    const char *identity = text_of(disk, "identity");
    rf_autofree char *key = rf_format("smart/%s", identity);
    if (rf_json_string(disk, "warning"))
        rf_problem_set(problems, key, "replace disk %s (%s): %s", text_of(disk, "name"), identity,
                       text_of(disk, "warning"));
}

static void add_guest(json_t *problems, json_t *guest)
{
    rf_autofree char *key = rf_format("watch/%s", text_of(guest, "name")),
                     *certificate = rf_format("%s/certificate", key);
    if (rf_json_string(guest, "outage"))
        rf_problem_set(problems, key, "guest %s", text_of(guest, "outage"));
    if (rf_json_string(guest, "certificate_warning"))
        rf_problem_set(problems, certificate, "%s", text_of(guest, "certificate_warning"));
}

static void add_backup(json_t *problems, json_t *job)
{
    const char *id = text_of(job, "id"), *failure = rf_json_string(json_object_get(job, "failure"), "message");
    rf_autofree char *overdue = rf_format("%s/overdue", id);
    if (failure) /* the cause may differ with each hourly attempt */
        rf_problem_set(problems, id, "job %s failed; 'sudo richtfest status' shows the cause", id);
    if (json_is_true(json_object_get(job, "overdue")))
        rf_problem_set(problems, overdue, "job %s is overdue", id);
}

static void add_each(json_t *problems, const json_t *list, void (*add)(json_t *problems, json_t *item))
{
    for (size_t i = 0; i < json_array_size(list); i++)
        add(problems, json_array_get(list, i));
}

static void add_space(json_t *problems, const json_t *report, const char *volume)
{
    const json_t *space = json_object_get(json_object_get(report, "space"), volume);
    rf_autofree char *key = rf_format("space/%s", volume);
    if (rf_json_integer(space, "free", 0) < rf_json_integer(space, "size", 0) / 100 * (100 - FULL_PERCENT))
        rf_problem_set(problems, key, "the %s volume is more than %d %% full", volume, FULL_PERCENT);
}

static void add_updates(json_t *problems, const json_t *updates, json_int_t now)
{
    rf_autofree char *pending = rf_update_names(json_object_get(updates, "pending"));
    const bool paused = json_is_true(json_object_get(updates, "paused"));
    const bool automatic = json_is_true(json_object_get(updates, "automatic"));
    if (automatic && rf_json_string(updates, "error"))
        rf_problem_set(problems, "update", "the node's update failed: %s", text_of(updates, "error"));
    else if (automatic && *pending && !rf_json_string(updates, "postponed"))
        rf_problem_set(problems, "update/held", "security updates are held back: %s; try 'sudo apt upgrade'", pending);
    if (paused)
        rf_problem_set(problems, "update/paused",
                       "the node runs its snapshot from before an update, so automatic updates are paused; "
                       "'sudo richtfest update' resumes them");
    else if (json_is_true(json_object_get(updates, "overdue")))
        rf_problem_set(problems, "update/overdue", "security updates are overdue; see 'sudo richtfest status'");
    if (json_array_size(json_object_get(updates, "reboot_required")) &&
        now - rf_json_integer(updates, "reboot_since", now) > REBOOT_SECONDS)
        rf_problem_set(problems, "update/reboot", "an update has been waiting for a reboot for more than a week");
}

static void add_channels(json_t *problems, const json_t *report)
{
    const char *name;
    json_t *why;
    json_object_foreach(json_object_get(json_object_get(report, "alerts"), "channels"), name, why)
    {
        rf_autofree char *key = rf_format("alerts/%s", name);
        if (json_is_string(why))
            rf_problem_set(problems, key, "alerts to %s are not delivered; run 'sudo richtfest alerts test'", name);
    }
}

static void keep_unchecked(json_t *problems, const json_t *before)
{
    const char *key;
    json_t *message;
    json_object_foreach((json_t *)before, key, message)
    {
        if (strncmp(key, "watch/", strlen("watch/")) == 0 || strncmp(key, "backup", strlen("backup")) == 0)
            json_object_set(problems, key, message);
    }
}

json_t *rf_health_problems(const json_t *report, const json_t *before)
{
    json_t *problems = json_object();
    const json_t *cluster = json_object_get(report, "cluster"), *arrays = json_object_get(report, "arrays");
    rf_autofree char *absent = rf_arrays_absent_text(arrays),
                     *run = rf_last_run_text(json_object_get(report, "last_run"));
    add_each(problems, arrays, add_array);
    if (*absent)
        rf_problem_set(problems, "md", "%s", absent);
    add_each(problems, json_object_get(report, "disks"), add_disk);
    add_each(problems, json_object_get(report, "smart"), add_smart);
    add_each(problems, json_object_get(report, "guests"), add_guest);
    add_each(problems, json_object_get(json_object_get(report, "backup"), "jobs"), add_backup);
    if (!json_object_get(report, "guests")) {
        rf_problem_set(problems, "guests", "the guests cannot be checked: %s", text_of(report, "guests_error"));
        keep_unchecked(problems, before);
    }
    add_space(problems, report, "system");
    add_space(problems, report, "images");
    add_updates(problems, json_object_get(report, "updates"), rf_json_integer(report, "time", 0));
    if (json_is_false(json_object_get(cluster, "healthy")))
        rf_problem_set(problems, "cluster", "cluster membership: %s", text_of(cluster, "problem"));
    if (*run)
        rf_problem_set(problems, "apply", "%s", run);
    add_channels(problems, report);
    return problems;
}
