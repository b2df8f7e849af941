/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A lineage is the history of one disk. It begins when a guest's disk is created, and lasts through restores,
 * rollbacks, moves and exports. Backups are selected and expired by lineage, because a guest's name can be reused.
 */
#pragma once

#include "base/core/ident.h"
#include "base/core/json.h"
#include "postinstall/model/node.h"

#include <time.h>

#define RF_LINEAGE_FILE "lineage.json" /* in a guest's state, and so in the cluster's bundle and in its backups */

enum { RF_TERMS_KEPT = 16 };

/* Where the disk's present history begins; see postinstall/model/newest.h. All zero: the lineage has never forked. */
struct rf_fork {
    time_t epoch;
    time_t from; /* the time of the data that it began with */
    time_t term; /* the epoch in which the guest was last taken from another host */
};

struct rf_lineage {
    char id[RF_UUID_TEXT]; /* "": none yet */
    bool inherits;         /* the guest predates lineages, so the untagged backups of its name are its own */
    struct rf_fork fork;
    time_t earlier[RF_TERMS_KEPT]; /* the terms before it, latest first, of which a backup may not know; then 0 */
    time_t exported;               /* in an export's record: when its disks were read; 0 if unknown */
};

/* The lineage that a backup or a copy names, without a fork. It has no id if `id` is NULL or invalid. */
struct rf_lineage rf_lineage_named(const char *id);

/* A fork as the members "epoch", "from" and "term" of an object, which the caller owns; and back. */
json_t *rf_fork_json(struct rf_fork fork);
struct rf_fork rf_fork_of(const json_t *object);

/* Whether `one` has the later term, or in the same term the later epoch. */
bool rf_fork_later(struct rf_fork one, struct rf_fork other);

/* The guest's lineage. A guest that is not provisioned and has none inherits nothing. Writes nothing. */
struct rf_lineage rf_lineage_of(const struct rf_node_guest *guest);

/* The same for a guest that may have left the profile. */
struct rf_lineage rf_lineage_by_name(const rf_node_model *model, const char *name);

/* rf_lineage_of, after recording one for a guest that has none. */
int rf_lineage_ensure(const struct rf_node_guest *guest, struct rf_lineage *ret_lineage, rf_error **err);

/* The lineage that is recorded for this guest beside the exported disk `source`; without an id if there is none. */
struct rf_lineage rf_lineage_of_export(const struct rf_node_guest *guest, const char *source);

/* Records the lineage of a new disk: `lineage` if it has an id, else a new one. If it is the `former` lineage, which
 * may be NULL, that record continues. */
int rf_lineage_begin(const struct rf_node_guest *guest, struct rf_lineage lineage, const struct rf_lineage *former,
                     rf_error **err);

/* Records `former` again if an older disk of the same lineage has brought an older record with it. */
int rf_lineage_continue(const struct rf_node_guest *guest, const struct rf_lineage *former, rf_error **err);

/* Records `fork` unless the guest's record has a later one. */
int rf_lineage_advance(const struct rf_node_guest *guest, struct rf_fork fork, rf_error **err);

/* Writes the lineage of guest `name` beside `disk`, its boot disk as of the time `exported`, which may be 0. */
int rf_lineage_export(const rf_node_model *model, const char *name, const char *disk, time_t exported, rf_error **err);

/* Writes the record of guest `name` to `path`. */
int rf_lineage_save(const struct rf_lineage *lineage, const char *name, const char *path, rf_error **err);
