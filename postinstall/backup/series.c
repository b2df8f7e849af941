/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/series.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/operation_record.h"

#include <string.h>
#include <sys/param.h>

enum { HOUR = 3600, DAY = 24 * HOUR, ID_MIN = 4, FORK_KEPT_SECONDS = 30 * DAY };

static bool has(const json_t *snapshot, const char *key, const char *value)
{
    const char *found = rf_json_string(snapshot, key);
    return found && value && strcmp(found, value) == 0;
}

static time_t time_of(const json_t *snapshot)
{
    return rf_json_integer(snapshot, "time", 0);
}

struct rf_series rf_series_of(const rf_node_model *model, const struct rf_node_guest *guest)
{
    if (!guest)
        return (struct rf_series){model->profile, "node", model->profile->node.id, {.inherits = true}};
    rf_autojson json_t *record = rf_operation_load(model->root, guest->asked->name);
    struct rf_series series = {model->profile, "guest", guest->asked->name, {.inherits = false}};
    if (!rf_operation_scheduled(record)) /* provisioned, but without a disk */

        series.lineage = rf_lineage_of(guest);
    return series;
}

bool rf_series_names(const struct rf_series *series, const json_t *snapshot)
{
    return has(snapshot, series->key, series->name);
}

bool rf_series_owns(const struct rf_series *series, const json_t *snapshot)
{
    return rf_series_names(series, snapshot) &&
           (rf_json_string(snapshot, "lineage") ? has(snapshot, "lineage", series->lineage.id)
                                                : series->lineage.inherits);
}

/* A former member is no longer in the profile, but its backups carry the cluster's id. */
bool rf_series_foreign(const struct rf_series *series, const json_t *snapshot)
{
    const rf_profile *profile = series->profile;
    const char *writer = rf_json_string(snapshot, "by");
    return writer && strcmp(writer, profile->node.id) != 0 && !rf_profile_cluster_node(profile, writer) &&
           !has(snapshot, "cluster", profile->cluster.id);
}

static bool same_lineage(const struct rf_series *series, const json_t *one, const json_t *other)
{
    return (rf_series_owns(series, one) && rf_series_owns(series, other)) ||
           (rf_series_names(series, one) && has(one, "lineage", rf_json_string(other, "lineage")));
}

/* The history of the disk that is here is never the abandoned one. */
bool rf_series_abandoned(const struct rf_series *series, const json_t *snapshots, const json_t *snapshot)
{
    const struct rf_version version = rf_version_of(snapshot);
    const bool owned = rf_series_owns(series, snapshot);
    if (owned && version.term == series->lineage.fork.term)
        return false;
    bool abandoned = owned && rf_version_abandoned(version, series->lineage.fork.term);
    for (size_t i = 0; owned && i < RF_TERMS_KEPT; i++)
        abandoned |= rf_version_abandoned(version, series->lineage.earlier[i]);
    for (size_t i = 0; !abandoned && i < json_array_size(snapshots); i++) {
        const json_t *other = json_array_get(snapshots, i);
        abandoned = rf_version_abandoned(version, rf_version_of(other).term) && same_lineage(series, other, snapshot) &&
                    !rf_series_foreign(series, other);
    }
    return abandoned;
}

struct rf_fork rf_series_latest_fork(const struct rf_series *series, const json_t *snapshots, const json_t *snapshot)
{
    struct rf_fork latest = series->lineage.fork;
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *other = json_array_get(snapshots, i);
        if (rf_fork_later(rf_fork_of(other), latest) && same_lineage(series, other, snapshot))
            latest = rf_fork_of(other);
    }
    latest.from = series->lineage.fork.from;
    return latest;
}

const char *rf_series_successor(const struct rf_series *series, const json_t *snapshots)
{
    for (size_t i = json_array_size(snapshots); i-- > 0;) {
        const json_t *other = json_array_get(snapshots, i);
        const char *writer = rf_json_string(other, "by");
        if (writer && rf_series_owns(series, other) && rf_version_of(other).term > series->lineage.fork.term &&
            strcmp(writer, series->profile->node.id) != 0 && rf_profile_cluster_node(series->profile, writer))
            return writer;
    }
    return NULL;
}

bool rf_snapshot_future(const json_t *snapshot)
{
    return time_of(snapshot) > time(NULL) + HOUR;
}

const json_t *rf_snapshot_find(const json_t *snapshots, const char *id)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (has(json_array_get(snapshots, i), "id", id) || has(json_array_get(snapshots, i), "original", id))
            return json_array_get(snapshots, i);
    return NULL;
}

typedef bool filter(const struct rf_series *series, const json_t *snapshot);

static bool any(const struct rf_series *series, const json_t *snapshots, filter *matches)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (matches(series, json_array_get(snapshots, i)))
            return true;
    return false;
}

bool rf_series_conflicts(const struct rf_series *series, const json_t *snapshots)
{
    return any(series, snapshots, rf_series_names) && !any(series, snapshots, rf_series_owns);
}

static bool written_here(const struct rf_series *series, const json_t *snapshots, filter *matches)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        if (matches(series, snapshot) && rf_json_string(snapshot, "by") && !rf_series_foreign(series, snapshot))
            return true;
    }
    return false;
}

static const json_t *newest(const struct rf_series *series, const json_t *snapshots, filter *matches, bool foreign,
                            time_t limit)
{
    for (size_t i = json_array_size(snapshots); i-- > 0;) {
        const json_t *snapshot = json_array_get(snapshots, i);
        if (matches(series, snapshot) && (foreign || !rf_series_foreign(series, snapshot)) &&
            !rf_snapshot_future(snapshot) && (!limit || time_of(snapshot) <= limit) &&
            !rf_series_abandoned(series, snapshots, snapshot))
            return snapshot;
    }
    return NULL;
}

/* A foreign snapshot of the lineage is either the guest's past on another node, or a copy that lives on there. */
const json_t *rf_series_newest(const struct rf_series *series, const json_t *snapshots, time_t limit)
{
    const json_t *own =
        newest(series, snapshots, rf_series_owns, !written_here(series, snapshots, rf_series_owns), limit);
    if (own || (!limit && any(series, snapshots, rf_series_owns)))
        return own;
    own = newest(series, snapshots, rf_series_owns, true, limit);
    return own ? own
               : newest(series, snapshots, rf_series_names, !written_here(series, snapshots, rf_series_names), limit);
}

/* The last second of the day, minute or second that `text` names; -1 if it names none. */
static time_t parse_limit(const char *text)
{
    static const char *const formats[] = {"%Y-%m-%d", "%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M",
                                          "%Y-%m-%dT%H:%M:%S"};
    for (size_t i = 0; i < RF_COUNT(formats); i++) {
        struct tm parts = {.tm_hour = 23, .tm_min = 59, .tm_sec = 59, .tm_isdst = -1};
        const char *rest = strptime(text, formats[i], &parts);
        struct tm date = {.tm_year = parts.tm_year, .tm_mon = parts.tm_mon, .tm_mday = parts.tm_mday};
        if (rest && (timegm(&date) < 0 || date.tm_mday != parts.tm_mday)) /* strptime accepts 31 February */
            continue;
        if (rest && !*rest)
            return mktime(&parts);
        if (rest && strcmp(rest, " UTC") == 0)
            return timegm(&parts);
    }
    return -1;
}

static const json_t *with_id(const struct rf_series *series, const json_t *snapshots, const char *id)
{
    for (size_t i = json_array_size(snapshots); i-- > 0;) {
        const json_t *snapshot = json_array_get(snapshots, i);
        if (rf_series_names(series, snapshot) && rf_starts_with(rf_json_string(snapshot, "id"), id))
            return snapshot;
    }
    return NULL;
}

static bool is_id(const char *at)
{
    return at && strlen(at) >= ID_MIN && !at[strspn(at, "0123456789abcdef")];
}

time_t rf_series_limit(const char *at)
{
    return is_id(at) ? -1 : at && *at ? parse_limit(at) : 0;
}

char *rf_series_cutoff_text(time_t before)
{
    char text[sizeof("2030-01-31 18:00:00")] = "";
    const time_t last = before - 1;
    struct tm utc;
    if (last > 0 && gmtime_r(&last, &utc))
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &utc);
    return rf_format("%s%s", text, *text ? " UTC" : "");
}

const json_t *rf_series_choose(const struct rf_series *series, const json_t *snapshots, const char *at, rf_error **err)
{
    const bool by_id = is_id(at);
    const time_t limit = at && !by_id ? parse_limit(at) : 0;
    if (limit < 0) {
        rf_fail(err, RF_USAGE, "'%s' is neither a backup's id nor a time such as '2026-03-01' or '2026-03-01 14:30'",
                at);
        return NULL;
    }
    const json_t *snapshot = at && by_id ? with_id(series, snapshots, at) : rf_series_newest(series, snapshots, limit);
    if (snapshot)
        return snapshot;
    if (!at && any(series, snapshots, rf_series_names))
        rf_fail(err, RF_FAILED,
                "the backups of %s are dated in the future; check this node's clock, or choose one with --at ID",
                series->name);
    else
        rf_fail(err, RF_FAILED, "the repository has no backup of %s%s%s; 'richtfest backup list' lists the backups",
                series->name,
                !at     ? ""
                : by_id ? " with the id "
                        : " taken by ",
                at ? at : "");
    return NULL;
}

int rf_series_refuse_older(const struct rf_series *series, const json_t *snapshots, const char *at,
                           const json_t *chosen, rf_error **err)
{
    const time_t limit = rf_series_limit(at);
    for (size_t i = json_array_size(snapshots); !is_id(at) && i-- > 0;) {
        const json_t *other = json_array_get(snapshots, i);
        if (time_of(other) <= time_of(chosen) || (limit && time_of(other) > limit) || rf_snapshot_future(other) ||
            !rf_series_foreign(series, other) || !same_lineage(series, other, chosen))
            continue;
        rf_autofree char *ours = rf_date_text(time_of(chosen)), *theirs = rf_date_text(time_of(other));
        return rf_fail(
            err, RF_FAILED,
            "backup %.8s of %s is from %s, but %s, which is not a member, wrote the newer backup %.8s of the "
            "same disk on %s; choose one with 'richtfest backup restore %s --at ID'",
            rf_json_string(chosen, "id"), series->name, ours, rf_json_string(other, "by"), rf_json_string(other, "id"),
            theirs, series->name);
    }
    return 0;
}

/* A host that was cut off by a failover must not expire the backups of its successor. */
json_t *rf_series_managed(const struct rf_series *series, const json_t *snapshots)
{
    json_t *managed = json_array();
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        json_t *snapshot = json_array_get(snapshots, i);
        if (rf_series_owns(series, snapshot) && !rf_series_foreign(series, snapshot) && !rf_snapshot_future(snapshot) &&
            rf_version_of(snapshot).term <= series->lineage.fork.term)
            json_array_append(managed, snapshot);
    }
    return managed;
}

static int newest_first(const void *left, const void *right)
{
    const time_t a = time_of(*(json_t *const *)left), b = time_of(*(json_t *const *)right);
    return (a < b) - (a > b);
}

struct rule {
    const char *format; /* names a period */
    unsigned left;
    char last[16];
};

static bool keeps(struct rule *rule, time_t when, bool oldest)
{
    char period[sizeof(rule->last)] = "";
    struct tm parts;
    if (localtime_r(&when, &parts))
        strftime(period, sizeof(period), rule->format, &parts);
    if (!rule->left || (!oldest && strcmp(period, rule->last) == 0))
        return false;
    memcpy(rule->last, period, sizeof(period));
    rule->left--;
    return true;
}

/* One side of a fork, among the backups of a lineage. */
struct history {
    struct rf_fork fork;
    time_t end;   /* the next epoch of its term, or else the next term; 0 for the present history */
    time_t taken; /* the next term, or 0 */
    bool seen[2]; /* a backup from before its end, and an abandoned one */
};

struct histories {
    struct history *items;
    size_t count;
};

static void histories_clear(struct histories *all)
{
    free(all->items);
}

static time_t earliest(time_t known, time_t other)
{
    return known ? MIN(known, other) : other;
}

static struct history *history_of(struct histories *all, const json_t *managed, const json_t *snapshot)
{
    const struct rf_fork fork = rf_fork_of(snapshot);
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].fork.epoch == fork.epoch && all->items[i].fork.term == fork.term)
            return &all->items[i];
    struct history *history = rf_array_add(&all->items, &all->count, sizeof(*history));
    *history = (struct history){.fork = fork};
    for (size_t i = 0; i < json_array_size(managed); i++) {
        const struct rf_fork other = rf_fork_of(json_array_get(managed, i));
        if (other.term > fork.term)
            history->taken = earliest(history->taken, other.term);
        if (rf_fork_later(other, fork))
            history->end = earliest(history->end, other.term > fork.term ? other.term : other.epoch);
    }
    return history;
}

/* The last backup before a failover may be the only trace of writes that the copy lacked, and so may the last
 * one after it. Call it newest first. */
static bool ends_history(struct history *history, const json_t *snapshot, time_t latest)
{
    bool *seen = &history->seen[rf_version_abandoned(rf_version_of(snapshot), history->taken)];
    const bool last = !*seen;
    *seen = true;
    return last && (!history->end || latest - MAX(history->end, time_of(snapshot)) < FORK_KEPT_SECONDS);
}

struct rf_retention rf_series_retention(const struct rf_series *series)
{
    const char *guest = rf_same(series->key, "guest") ? series->name : NULL;
    return rf_profile_backup_policy(series->profile, rf_profile_guest(series->profile, guest)).keep;
}

/* The rules of `restic forget`, which cannot group a lineage with its untagged past and counts future snapshots as
 * periods. A backup taken by hand before a change must outlive the next one of the same day. */
json_t *rf_series_expired(struct rf_retention keep, const json_t *managed)
{
    struct rule rules[] = {
        {"%F", keep.daily, ""}, {"%G-%V", keep.weekly, ""}, {"%Y-%m", keep.monthly, ""}, {"%Y", keep.yearly, ""}};
    const size_t count = json_array_size(managed);
    rf_autofree json_t **sorted = rf_alloc((count + 1) * sizeof(*sorted));
    RF_CLEANUP(histories_clear) struct histories histories = {0};
    json_t *expired = json_array();
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_array_get(managed, i);
    qsort(sorted, count, sizeof(*sorted), newest_first);
    for (size_t i = 0; i < count; i++) {
        struct history *history = history_of(&histories, managed, sorted[i]);
        bool kept =
            ends_history(history, sorted[i], time_of(sorted[0])) || time_of(sorted[i]) > time_of(sorted[0]) - DAY;
        for (size_t r = 0; !rf_version_abandoned(rf_version_of(sorted[i]), history->taken) && r < RF_COUNT(rules); r++)
            kept |= keeps(&rules[r], time_of(sorted[i]), i == count - 1);
        if (!kept)
            json_array_append(expired, sorted[i]);
    }
    return expired;
}
