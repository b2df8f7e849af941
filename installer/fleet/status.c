/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/status.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/fleet/call.h"
#include "postinstall/guest/fetch.h"
#include "postinstall/monitor/metrics.h"
#include "profiles/drift.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

enum { ANSWER_MAX = 1 << 20, TEXT_MAX = 400, NAME_MAX_BYTES = 64, LIST_MAX = 256, CLOCK_SECONDS = 900 };
enum { KEYS_MAX = 1000, PEERS_MAX = 16, WEEK = 7 * 24 * 3600 };

static const char *const states[] = {"failed", "unhealthy", "warning", "healthy"};

static json_t *shortened(const char *text, int max)
{
    rf_autofree char *copy = text ? rf_printable(rf_format("%.*s", max, text)) : NULL;
    return json_string(copy) ?: json_null();
}

static json_t *name_at(const json_t *object, const char *path)
{
    return shortened(json_string_value(rf_report_value(object, path)), NAME_MAX_BYTES);
}

static json_t *number_at(const json_t *object, const char *path)
{
    const json_t *value = rf_report_value(object, path);
    if (json_is_array(value))
        return json_integer((json_int_t)json_array_size(value));
    return json_is_integer(value) && json_integer_value(value) >= 0 ? json_deep_copy(value) : json_null();
}

static bool is(const json_t *object, const char *path, const char *text)
{
    return strcmp(json_string_value(rf_report_value(object, path)) ?: "", text) == 0;
}

static void add_problem(json_t *problems, const char *key, const char *message, bool fails)
{
    json_array_append_new(problems, json_pack("{s:o,s:o,s:b}", "key", shortened(key ?: "", NAME_MAX_BYTES), "message",
                                              shortened(message ?: "", TEXT_MAX), "fails", fails));
}

/* Those that fail come first. Release 0.1 has only a summary. */
static json_t *problems_of(const json_t *status)
{
    const json_t *listed = json_object_get(status, "problems");
    const char *summary = rf_json_string(status, "unhealthy");
    rf_autofree char *message = summary ? rf_format("unhealthy: %s", summary) : NULL;
    json_t *problems = json_array();
    for (int fails = 1; fails >= 0; fails--) {
        for (size_t i = 0; i < json_array_size(listed) && json_array_size(problems) < LIST_MAX; i++) {
            const json_t *one = json_array_get(listed, i);
            if (rf_json_true(one, "fails") == fails)
                add_problem(problems, rf_json_string(one, "key"), rf_json_string(one, "message"), fails);
        }
        if (!json_array_size(problems) && !rf_json_true(status, "healthy"))
            add_problem(problems, "node", message ?: "its guests have not been checked recently", true);
    }
    return problems;
}

/* The oldest of the last successes of the jobs whose id matches: 0 if one has had none, null if there is no job. */
static json_t *oldest_success(const json_t *status, const char *pattern)
{
    const json_t *jobs = rf_report_value(status, "backup.jobs");
    json_int_t oldest = -1;
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *job = json_array_get(jobs, i);
        const json_int_t when = json_integer_value(rf_report_value(job, "success.time"));
        if (fnmatch(pattern, rf_json_string(job, "id") ?: "", FNM_EXTMATCH) == 0 && (oldest < 0 || when < oldest))
            oldest = when > 0 ? when : 0;
    }
    return oldest < 0 ? json_null() : json_integer(oldest);
}

static json_t *drift_of(const struct rf_fleet_node *node, const json_t *status)
{
    const json_t *stored = rf_report_value(status, "profile.digests");
    if (!json_is_object(stored))
        return json_null();
    rf_autojson json_t *keys = rf_drift(node->digests, stored,
                                        !node->own      ? RF_DRIFT_SHARED
                                        : node->cluster ? RF_DRIFT_MEMBER
                                                        : RF_DRIFT_ALL);
    json_t *drift = json_array();
    for (size_t i = 0; i < json_array_size(keys) && i < LIST_MAX; i++)
        json_array_append_new(drift, name_at(json_array_get(keys, i), ""));
    return drift;
}

static json_t *admins_of(const json_t *status)
{
    json_t *keys = (json_t *)rf_report_value(status, "profile.admin_keys");
    json_t *admins = json_is_object(keys) ? json_array() : json_null();
    for (void *at = json_object_iter(keys); at && json_array_size(admins) < KEYS_MAX;
         at = json_object_iter_next(keys, at))
        json_array_append_new(admins, json_pack("{s:o,s:o}", "name", name_at(json_object_iter_value(at), ""), "key",
                                                shortened(json_object_iter_key(at), NAME_MAX_BYTES)));
    return admins;
}

static json_t *guests_of(const json_t *status)
{
    const json_t *listed = rf_report_value(status, "guests.guests");
    json_t *guests = json_array();
    for (size_t i = 0; i < json_array_size(listed) && i < LIST_MAX; i++) {
        const json_t *guest = json_array_get(listed, i);
        json_array_append_new(
            guests,
            json_pack("{s:o,s:o,s:o,s:o}", "name", name_at(guest, "name"), "state", name_at(guest, "state"), "recipe",
                      name_at(guest, "recipe"), "healthy",
                      rf_json_true(guest, "stopped") ? json_null() : json_boolean(rf_json_true(guest, "healthy"))));
    }
    return guests;
}

static json_t *guest_updates_of(const json_t *status)
{
    const json_t *listed = rf_report_value(status, "watch.guests");
    json_int_t count = 0;
    for (size_t i = 0; i < json_array_size(listed) && i < LIST_MAX; i++) {
        rf_autojson json_t *pending = number_at(json_array_get(listed, i), "condition.updates_pending");
        count += MIN(json_integer_value(pending), ANSWER_MAX);
    }
    return json_integer(count);
}

static json_t *outdated_guests_of(const json_t *status)
{
    const json_t *listed = rf_report_value(status, "updates.outdated_guests");
    json_t *names = json_array();
    for (size_t i = 0; i < json_array_size(listed) && i < LIST_MAX; i++)
        json_array_append_new(names, name_at(json_array_get(listed, i), ""));
    return names;
}

/* Release 0.1 reports only libvirt's pool, whose size is 0 until it has a guest. */
static const json_t *space_of(const json_t *status)
{
    const json_t *pool = rf_report_value(status, "guests.pool");
    return rf_report_value(status, "space.images") ?: rf_json_integer(pool, "size", 0) ? pool : NULL;
}

/* A failed run is a problem of its own. */
static bool is_pending(const json_t *status)
{
    return json_is_true(rf_report_value(status, "profile.pending")) && is(status, "last_run.state", "done");
}

static json_t *details_of(const struct rf_fleet_node *node, const json_t *status)
{
    json_t *details =
        json_pack("{s:o,s:o,s:o,s:o,s:o,s:b,s:o,s:o,s:o,s:o,s:o}", "release", name_at(status, "node.version"), "built",
                  name_at(status, "node.built"), "backup", oldest_success(status, "backup@(/*|-node)"), "restore_test",
                  oldest_success(status, "backup-test/*"), "updates_pending",
                  rf_report_value(status, "updates.check_error") ? json_null() : number_at(status, "updates.pending"),
                  "reboot_required", json_array_size(rf_report_value(status, "updates.reboot_required")) > 0, "free",
                  number_at(space_of(status), "free"), "size", number_at(space_of(status), "size"), "drift",
                  drift_of(node, status), "admins", admins_of(status), "guests", guests_of(status));
    json_object_update_new(details,
                           json_pack("{s:o,s:o,s:b,s:b,s:b}", "profile_sha256", name_at(status, "profile.sha256"),
                                     "own_sha256", name_at(status, "profile.own_sha256"), "fleet",
                                     json_is_true(rf_report_value(status, "profile.fleet")), "applied",
                                     is(status, "last_run.state", "done") && !is_pending(status), "leader",
                                     is(status, "cluster.leader", node->id)));
    const bool configured = json_object_get(rf_report_value(status, "profile.digests"), "backup.repository");
    json_object_set_new(details, "backs_up",
                        json_boolean(configured || json_is_integer(json_object_get(details, "backup"))));
    json_object_set_new(details, "backup_read_only",
                        json_boolean(json_is_true(rf_report_value(status, "backup.read_only"))));
    json_object_set_new(details, "pending", json_boolean(is_pending(status)));
    json_object_set_new(details, "guest_updates_pending", guest_updates_of(status));
    json_object_set_new(details, "outdated_guests", outdated_guests_of(status));
    return details;
}

static bool has_failure(const json_t *problems)
{
    return rf_json_true(json_array_get(problems, 0), "fails");
}

static int check_credible(const struct rf_fleet_node *node, const json_t *status, const struct rf_fleet_call *call,
                          rf_error **err)
{
    const json_t *healthy = json_object_get(status, "healthy");
    const json_int_t when = rf_json_integer(status, "time", 0), now = time(NULL);
    rf_autojson json_t *problems = problems_of(status);
    if (!json_is_boolean(healthy) || (call->status != RF_OK && call->status != RF_FAILED))
        return rf_fail(err, RF_FAILED, "%s", call->complaint ?: "its answer is not a status document");
    if (!is(status, "node.id", node->id))
        return rf_fail(err, RF_FAILED, "%s answers as node %.64s", node->host,
                       json_string_value(rf_report_value(status, "node.id")) ?: "(none)");
    if (when < now - CLOCK_SECONDS || when > now + CLOCK_SECONDS)
        return rf_fail(err, RF_FAILED, "its answer is outdated, or its clock or this workstation's is wrong");
    if (json_is_true(healthy) && (call->status || has_failure(problems) || json_object_get(status, "unhealthy")))
        return rf_fail(err, RF_FAILED, "it claims to be healthy, but reports a failure");
    return 0;
}

static json_t *fetch(const struct rf_fleet *fleet, const struct rf_fleet_node *node, rf_error **err)
{
    rf_autocall struct rf_fleet_call call = {"sudo -n richtfest status --json --recorded", .seconds = fleet->seconds,
                                             .max = ANSWER_MAX};
    if (rf_fleet_call(fleet, node, &call, err) < 0)
        return NULL;
    rf_autojson json_t *status = json_loads(call.output, JSON_REJECT_DUPLICATES, NULL);
    return check_credible(node, status, &call, err) < 0 ? NULL : RF_STEAL(status);
}

/* Release 0.2.0 reports only the peers of its last synchronization. */
static json_t *peers_of(const struct rf_fleet_node *node, const json_t *status)
{
    const json_t *listed = rf_report_value(status, "trusted.members") ?: rf_report_value(status, "cluster.peers");
    json_t *peers = json_object();
    for (size_t i = 0; i < json_array_size(listed) && i < PEERS_MAX; i++) {
        const char *id = rf_json_string(json_array_get(listed, i), "node");
        if (id && strlen(id) < NAME_MAX_BYTES && fnmatch("+([a-z0-9-])", id, FNM_EXTMATCH) == 0 &&
            strcmp(id, node->id) != 0)
            json_object_set(peers, id, json_true());
    }
    return peers;
}

void rf_fleet_ask(const struct rf_fleet *fleet, struct rf_fleet_node *node)
{
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *status = node->problem ? NULL : fetch(fleet, node, &error);
    rf_autofree char *why = rf_error_text(error);
    json_t *problems = status ? problems_of(status) : json_array(), *details = details_of(node, status);
    const json_int_t backup = rf_json_integer(details, "backup", 0);
    if (!json_array_size(problems) && backup && backup < time(NULL) - WEEK)
        add_problem(problems, "backup", "a backup is more than a week old, but the node reports no problem", false);
    rf_autofree char *conflict = rf_format("another profile has the same %s", node->conflict ?: "");
    if (status && node->conflict)
        add_problem(problems, "profile", conflict, false);
    if (is_pending(status))
        add_problem(problems, "pending", "its profile has changed since its last complete run", false);
    const bool warns = json_array_size(problems) || json_array_size(json_object_get(details, "drift"));
    if (!status)
        add_problem(problems, "answer", node->problem ?: why, !node->tolerated);
    json_decref(node->peers);
    node->peers = peers_of(node, status);
    json_decref(node->stored);
    node->stored = node->cluster ? json_deep_copy(rf_report_value(status, "profile.digests")) : NULL;
    json_decref(node->trusted);
    node->trusted = json_incref(json_object_get(status, "trusted"));
    json_decref(node->row);
    node->row = json_pack("{s:s,s:s?,s:o,s:s?,s:s,s:o}", "node", node->id, "host", node->host, "file",
                          shortened(node->file, TEXT_MAX), "cluster", node->cluster, "state",
                          states[!status                 ? (node->tolerated ? 2 : 0)
                                 : has_failure(problems) ? 1
                                 : warns                 ? 2
                                                         : 3],
                          "problems", problems);
    json_object_update_new(node->row, details);
}

static void ask_one(void *data, size_t index)
{
    struct rf_fleet *fleet = data;
    rf_fleet_ask(fleet, &fleet->nodes[index]);
}

/* The directory may be older than a join. */
static void add_unlisted_peers(struct rf_fleet *fleet, size_t index)
{
    json_t *peers = fleet->nodes[index].peers;
    for (void *at = json_object_iter(peers); at; at = json_object_iter_next(peers, at)) {
        const char *id = json_object_iter_key(at);
        rf_autofree char *word = rf_format(" %s ", id), *left_out = rf_format("%s ", fleet->left_out ?: "");
        if (rf_fleet_find(fleet, id) || strstr(left_out, word))
            continue;
        struct rf_fleet_node *peer = rf_fleet_add(fleet, id, fleet->nodes[index].file);
        peer->problem = rf_format("it is in the cluster of %s, but in no profile here", fleet->nodes[index].id);
        peer->unlisted = true;
        rf_fleet_ask(fleet, peer);
    }
}

void rf_fleet_ask_all(struct rf_fleet *fleet)
{
    rf_fleet_parallel(fleet, fleet->count, ask_one, fleet);
    for (size_t i = 0; i < fleet->count; i++)
        add_unlisted_peers(fleet, i);
}

bool rf_fleet_row_is(const json_t *row, const char *state)
{
    return is(row, "state", state);
}

const char *rf_fleet_row_problem(const json_t *row)
{
    return rf_json_string(json_array_get(json_object_get(row, "problems"), 0), "message");
}

json_t *rf_fleet_rows(const struct rf_fleet *fleet)
{
    json_t *rows = json_array();
    for (size_t state = 0; state < RF_COUNT(states); state++)
        for (size_t i = 0; i < fleet->count; i++)
            if (rf_fleet_row_is(fleet->nodes[i].row, states[state]))
                json_array_append(rows, fleet->nodes[i].row);
    return rows;
}

/* A cluster's warnings count too: the next member must wait for them. */
static bool stops(const json_t *problem)
{
    return rf_json_true(problem, "fails") || fnmatch("@(ha/*|cluster*|quorum|witness|update/turn)",
                                                     rf_json_string(problem, "key") ?: "", FNM_EXTMATCH) == 0;
}

/* An import or an installation begins with an empty guest. */
static bool is_new_empty_guest(const json_t *before, const json_t *problem)
{
    const json_t *guests = json_object_get(before, "guests");
    const char *key = rf_json_string(problem, "key") ?: "";
    if (fnmatch("watch/*", key, FNM_PATHNAME) != 0 ||
        !strstr(rf_json_string(problem, "message") ?: "", RF_WAITING_FOR_SYSTEM))
        return false;
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (is(json_array_get(guests, i), "name", key + strlen("watch/")))
            return false;
    return true;
}

void rf_fleet_row_warn(const json_t *before, const json_t *after)
{
    const json_t *problems = json_object_get(after, "problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (is_new_empty_guest(before, json_array_get(problems, i)))
            fprintf(stderr, "richtfest: warning: %s: %s\n", rf_json_string(after, "node"),
                    rf_json_string(json_array_get(problems, i), "message"));
}

const char *rf_fleet_row_worse(const json_t *before, const json_t *after)
{
    const json_t *old = json_object_get(before, "problems"), *now = json_object_get(after, "problems");
    for (size_t i = 0; i < json_array_size(now); i++) {
        const json_t *problem = json_array_get(now, i);
        bool known = false;
        for (size_t k = 0; k < json_array_size(old); k++)
            known |= stops(json_array_get(old, k)) && is(json_array_get(old, k), "key", rf_json_string(problem, "key"));
        if (!known && stops(problem) && !is_new_empty_guest(before, problem))
            return rf_json_string(problem, "message");
    }
    return NULL;
}

const char *rf_fleet_row_alert(const json_t *row, const char *key)
{
    const json_t *problems = json_object_get(row, "problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (rf_json_is(json_array_get(problems, i), "key", key))
            return rf_json_string(json_array_get(problems, i), "message");
    return NULL;
}

bool rf_fleet_has_own_repository(const struct rf_fleet_node *node)
{
    return rf_json_true(node->trusted, "own_repository");
}
