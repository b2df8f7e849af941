/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/status.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/kept.h"
#include "postinstall/model/bridges.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/stale.h"
#include "postinstall/storage/image.h"

enum {
    FAILURES_FOR_ALERT = 2, /* a snapshot or a reboot may end a single transfer */
    CLOCK_SLACK_SECONDS = 3600,
};

enum effect { WARNS, FAILS };

RF_PRINTF(5, 6)
static void add_problem(json_t *problems, enum effect effect, const char *name, const char *suffix, const char *format,
                        ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *message = rf_format_list(format, args);
    va_end(args);
    json_array_append_new(problems, json_pack("{s:s++,s:s,s:b}", "key", "replication/", name, suffix, "message",
                                              message, "fails", effect == FAILS));
}

/* One that was removed or replaced cannot report the loss of its copy. */
static bool has_standby(const struct rf_node_guest *guest)
{
    const struct rf_cluster_member *member = rf_cluster_member(guest->node->cluster, rf_copy_standby(guest));
    return member && member->client_key;
}

/* The standby reports what it has, and the source what was last acknowledged. */
static json_t *guest_status(const struct rf_node_guest *guest, const json_t *point, time_t now)
{
    const char *name = guest->asked->name;
    const bool source = rf_copy_role(guest) == RF_COPY_SOURCE, running = rf_copy_transferring(guest->node, name);
    rf_autojson json_t *history = rf_history_load(guest), *success = json_copy(json_object_get(history, "success"));
    const bool lost = source ? rf_json_true(history, "lost") || (success && !has_standby(guest))
                             : success && rf_copy_unusable(guest->node, name, point);
    const json_int_t taken = lost ? 0 : rf_json_integer(source ? success : point, "time", 0);
    const json_int_t waited = now - (taken ?: rf_json_integer(history, "since", now));
    const json_int_t failures = rf_json_integer(history, "failures", 0) - running;
    json_object_del(success, "point");
    json_t *status = json_pack(
        "{s:s,s:s,s:s,s:s,s:i,s:b,s:b,s:I,s:O*,s:O*}", "name", name, "role", source ? "source" : "standby", "source",
        guest->host, "standby", rf_copy_standby(guest), "every", (int)rf_copy_interval(guest), "running", running,
        "overdue",
        waited > rf_copy_max_age(guest) || waited<-CLOCK_SLACK_SECONDS, "failures", failures> 0 ? failures : 0,
        "success", success, "failure", failures > 0 ? json_object_get(history, "failure") : NULL);
    if (lost)
        json_object_set_new(status, "lost", json_true());
    if (taken)
        json_object_update_new(status, json_pack("{s:I,s:I}", "time", taken, "age", waited > 0 ? waited : 0));
    return status;
}

static void judge(const json_t *status, json_t *problems)
{
    const char *name = rf_json_string(status, "name"), *standby = rf_json_string(status, "standby");
    rf_autofree char *date = rf_date_text(rf_json_integer(status, "time", 0));
    if (rf_json_true(status, "lost"))
        add_problem(
            problems, FAILS, name, "/lost",
            "the copy of %s on %s has vanished or was modified; do not fail over until the next transfer has ended",
            name, standby);
    else if (rf_json_true(status, "overdue") && json_object_get(status, "time"))
        add_problem(problems, FAILS, name, "/age",
                    "the copy of %s on %s is from %s; a failover would lose all later writes", name, standby, date);
    else if (rf_json_true(status, "overdue"))
        add_problem(problems, FAILS, name, "/age", "%s has no copy on %s yet, so it cannot fail over", name, standby);
    if (rf_json_integer(status, "failures", 0) >= FAILURES_FOR_ALERT)
        add_problem(problems, WARNS, name, "",
                    "the replication of %s from %s to %s fails; 'sudo richtfest status' shows the cause", name,
                    rf_json_string(status, "source"), standby);
}

/* Takes the array over. NULL if it is empty. */
static char *joined(json_t *paths)
{
    rf_autojson json_t *owned = paths;
    return rf_json_join(owned, ", ");
}

/* "" unless a live restore was still filling one of the images. */
static char *dependency(const json_t *paths)
{
    for (size_t i = 0; i < json_array_size(paths); i++) {
        rf_autofree char *backup = rf_restoring_image(json_string_value(json_array_get(paths, i)));
        if (backup)
            return rf_format(" (before backup %.8s expires, because a live restore had not finished; see " RF_DOCS
                             "/how-to/restore.md#complete-the-disks-of-an-unfinished-live-restore)",
                             backup);
    }
    return rf_strdup("");
}

/* The synchronization that tells a former host of the failover also puts its disks aside, unless that fails. */
static void add_unretired(const rf_node_model *model, const char *name, json_t *problems)
{
    const struct rf_guest_entry entry = rf_cluster_entry(model->cluster, name);
    const char *former = entry.former ?: rf_json_string(rf_stale_deleted(model->cluster), name);
    const char *self = model->cluster->self->id;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_same(former, self) && !rf_same(entry.host, self) && rf_image_reachable(disks.items[0].image))
        add_problem(problems, FAILS, name, "/former",
                    "%s has failed over, but its disks on this node are not put aside and may have later writes; "
                    "'sudo richtfest cluster sync' shows the cause",
                    name);
}

static void add_kept_disks(const rf_node_model *model, const char *name, json_t *problems)
{
    add_unretired(model, name, problems);
    rf_autojson json_t *stale = rf_kept_list(model->root, name, RF_KEPT_FAILOVER);
    rf_autofree char *disks = joined(json_incref(stale)),
                     *copies = joined(rf_kept_list(model->root, name, RF_KEPT_COPY));
    rf_autofree char *condition = dependency(stale), *moved = joined(rf_kept_list(model->root, name, RF_KEPT_MOVE));
    if (moved)
        add_problem(problems, WARNS, name, "/moved",
                    "%s lost its host during a move; the disks that had arrived may be newer than its copy and "
                    "backups, but those named unverified may be incomplete; recover what you need, then delete %s",
                    name, moved);
    if (disks)
        add_problem(problems, WARNS, name, "/stale",
                    "the failover of %s left writes behind that its copy or backup lacked; 'richtfest guest recover "
                    "%s' on its node can return to them; recover what you need%s, then delete %s",
                    name, name, condition, disks);
    if (copies)
        add_problem(problems, WARNS, name, "/kept",
                    "the disks of %s were replaced or repaired, and may lack writes that its copy had; recover what "
                    "you need, then delete %s",
                    name, copies);
}

static void add_guest(const struct rf_node_guest *guest, time_t now, json_t *guests, json_t *problems)
{
    const char *name = guest->asked->name;
    const enum rf_copy_role role = rf_copy_role(guest);
    add_kept_disks(guest->node, name, problems);
    rf_autojson json_t *point = rf_copy_point(guest->node, name, NULL);
    const struct rf_lineage lineage = rf_lineage_of(guest);
    if (point && *lineage.id && !rf_same(rf_json_string(point, "lineage"), lineage.id))
        add_problem(problems, FAILS, name, "/lineage",
                    "%s has another disk now, and this node keeps the copy of its former one; see " RF_DOCS
                    "/how-to/replication.md to return to that copy or to overwrite it",
                    name);
    /* The heir of a lost guest has sent nothing, so only the standby knows the copy. */
    if (role == RF_COPY_NONE || (role == RF_COPY_SOURCE && rf_guest_placement(guest) == RF_GUEST_LOST))
        return;
    json_t *status = guest_status(guest, point, now);
    json_array_append_new(guests, status);
    judge(status, problems);
    if (rf_cluster_member(guest->node->cluster, rf_copy_standby(guest)) &&
        rf_cluster_require_bridge(guest->node->cluster, guest->asked, rf_copy_standby(guest), NULL) < 0)
        add_problem(problems, WARNS, name, "/bridge",
                    "%s cannot fail over: %s lacks its bridge %s; add it to `network.bridges` there", name,
                    rf_copy_standby(guest), guest->asked->bridge);
}

static void add_former_guests(const rf_node_model *model, json_t *problems)
{
    rf_autojson json_t *names = rf_copy_names_in(model, RF_POOL_DIR);
    const char *name;
    json_t *value;
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        rf_autofree char *directory = rf_pool_directory("", model->profile->storage.pools[i].name);
        if (!rf_pool_may_hang(directory))
            json_object_update_new(names, rf_copy_names_in(model, directory));
    }
    json_object_foreach(names, name, value)
    {
        if (!rf_node_guest_named(model, name))
            add_kept_disks(model, name, problems);
    }
}

/* Copies that no transfer updates any more, also of guests that have left the profile. */
static json_t *unused_copies(const rf_node_model *model)
{
    rf_autojson json_t *points = rf_copy_points(model), *copies = json_array();
    const char *name;
    json_t *point;
    json_object_foreach(points, name, point)
    {
        const struct rf_node_guest *guest = rf_node_guest_named(model, name);
        if (!guest || rf_copy_role(guest) == RF_COPY_NONE)
            json_array_append_new(copies,
                                  json_pack("{s:s,s:I}", "name", name, "time", rf_json_integer(point, "time", 0)));
    }
    return json_array_size(copies) ? RF_STEAL(copies) : NULL;
}

json_t *rf_replication_status(const rf_node_model *model, time_t now)
{
    rf_autojson json_t *guests = json_array(), *problems = json_array();
    for (size_t i = 0; model->cluster && i < model->guests_count; i++)
        add_guest(&model->guests[i], now, guests, problems);
    if (model->cluster)
        add_former_guests(model, problems);
    json_t *unused = model->cluster ? unused_copies(model) : NULL;
    if (!json_array_size(guests) && !json_array_size(problems) && !unused)
        return NULL;
    return json_pack("{s:O,s:O,s:o*}", "guests", guests, "problems", problems, "unused", unused);
}

static void append_guest(char **text, const json_t *guest)
{
    const json_t *failure = json_object_get(guest, "failure");
    rf_autofree char *date = rf_date_text(rf_json_integer(guest, "time", 0));
    rf_autofree char *age = rf_seconds_text((double)rf_json_integer(guest, "age", 0));
    rf_autofree char *failed = rf_date_text(rf_json_integer(failure, "time", 0));
    rf_append(text, "  %s from %s to %s: ", rf_json_string(guest, "name"), rf_json_string(guest, "source"),
              rf_json_string(guest, "standby"));
    if (json_object_get(guest, "time"))
        rf_append(text, "copy of %s (%s old)", date, age);
    else
        rf_append(text, rf_same(rf_json_string(guest, "role"), "source") ? "no copy confirmed yet" : "no copy yet");
    rf_append(text, "%s%s\n", rf_json_true(guest, "overdue") ? ", OVERDUE" : "",
              rf_json_true(guest, "running") ? ", transfer running" : "");
    if (failure)
        rf_append(text, "    FAILED %s: %s\n", failed, rf_json_string(failure, "message"));
}

char *rf_replication_status_text(const json_t *status)
{
    const json_t *guests = json_object_get(status, "guests"), *unused = json_object_get(status, "unused");
    char *text = rf_strdup(json_array_size(guests) || unused ? "Replication\n" : "");
    for (size_t i = 0; i < json_array_size(guests); i++)
        append_guest(&text, json_array_get(guests, i));
    for (size_t i = 0; i < json_array_size(unused); i++) {
        const json_t *copy = json_array_get(unused, i);
        rf_autofree char *date = rf_date_text(rf_json_integer(copy, "time", 0));
        rf_append(&text, "  %s: this node keeps a copy of %s, which is no longer updated\n",
                  rf_json_string(copy, "name"), date);
    }
    return text;
}
