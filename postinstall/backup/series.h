/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which snapshots (see rf_restic_snapshots) belong to a guest's disk or to a node, and which of them to use or keep. */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/lineage.h"

#include <time.h>

struct rf_series {
    const rf_profile *profile;
    const char *key, *name; /* "guest" or "node", and its name */
    struct rf_lineage lineage;
};

/* The series of the guest's current disk, or with NULL that of the node's identity. */
struct rf_series rf_series_of(const rf_node_model *model, const struct rf_node_guest *guest);

/* Whether the snapshot has the series' name, and whether it is of its lineage too. */
bool rf_series_names(const struct rf_series *series, const json_t *snapshot);
bool rf_series_owns(const struct rf_series *series, const json_t *snapshot);

/* Whether a node wrote it that has never been a member of this node's cluster. */
bool rf_series_foreign(const struct rf_series *series, const json_t *snapshot);

/* Whether a former host wrote it after the guest had been taken from it (see postinstall/model/newest.h). */
bool rf_series_abandoned(const struct rf_series *series, const json_t *snapshots, const json_t *snapshot);

/* The latest fork that the disk, or any backup of the snapshot's lineage, has. Its `from` is that of the disk. */
struct rf_fork rf_series_latest_fork(const struct rf_series *series, const json_t *snapshots, const json_t *snapshot);

/* The member that has backed the series' disk up in a later term than this node's, or NULL; borrowed. */
const char *rf_series_successor(const struct rf_series *series, const json_t *snapshots);

/* Whether its date is more than an hour ahead of the clock. */
bool rf_snapshot_future(const json_t *snapshot);

/* The snapshot with this id, or the one that restic rewrote it to; borrowed. */
const json_t *rf_snapshot_find(const json_t *snapshots, const char *id);

/* Whether there are snapshots of the name, but none of the lineage. */
bool rf_series_conflicts(const struct rf_series *series, const json_t *snapshots);

/* The snapshot to restore, borrowed. `at` may be NULL, the beginning of an id, or a local time "YYYY-MM-DD[ HH:MM[:SS]]"
 * by whose end it was taken; " UTC" may follow.
 * Only an id selects a future or abandoned snapshot. The lineage's own come before others of the name,
 * and this cluster's before foreign ones. */
const json_t *rf_series_choose(const struct rf_series *series, const json_t *snapshots, const char *at, rf_error **err);

/* The limit that such an `at` sets: 0 for none, -1 for an id. */
time_t rf_series_limit(const char *at);

/* Selects the newest one taken by `limit`, or NULL. A limit of 0 means none. */
const json_t *rf_series_newest(const struct rf_series *series, const json_t *snapshots, time_t limit);

/* Fails, naming both, if `at` is no id and a foreign node has written a newer backup of the lineage than `chosen`. */
int rf_series_refuse_older(const struct rf_series *series, const json_t *snapshots, const char *at,
                           const json_t *chosen, rf_error **err);

/* The `at` for backups that were taken before this time; "" for 0. It is in UTC, because the node's time zone may still
 * change. The caller frees it. */
char *rf_series_cutoff_text(time_t before);

/* The snapshots to which this node applies `backup.keep`: owned, not foreign, not future and of no later term than
 * the disk. The caller owns the array. */
json_t *rf_series_managed(const struct rf_series *series, const json_t *snapshots);

/* The retention of the series' guest, or else that of the `backup` section. */
struct rf_retention rf_series_retention(const struct rf_series *series);

/* Those of `managed`, in any order, that `keep` no longer covers. The caller owns the array. */
json_t *rf_series_expired(struct rf_retention keep, const json_t *managed);
