/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A candidate is one version of a guest's data, from which the guest could run. It is JSON, because members send
 * theirs, `guest recover --json` prints them, and an operation record stores the chosen one:
 *   {"id", "kind", "state", "remark"?, "node"?, "time", "epoch"?, "term"?, "lineage"?, "written"?, "disks"?, "pool"?}
 * "disks" has a path for each disk, or null for one that is missing or damaged. "written" is the time of the last
 * write, if that is later than the time that counts. All functions are pure.
 */
#pragma once

#include "postinstall/model/newest.h"

/* Of two candidates with the same time, the earlier kind is preferred. */
enum rf_data_kind {
    RF_DATA_PRESENT,
    RF_DATA_SHARED,    /* in a shared pool, under another node's owner record */
    RF_DATA_SURVIVING, /* images with the guest's name in a pool where no record places them, as after a rebuild */
    RF_DATA_KEPT,      /* see postinstall/guest/kept.h */
    RF_DATA_COPY,
    RF_DATA_BACKUP,
    RF_DATA_OFFSITE,
};

/* From the best to the worst. */
enum rf_data_state {
    RF_DATA_USABLE,
    RF_DATA_DOUBTFUL, /* it may lack writes from before its time */
    RF_DATA_GIVEN_UP, /* by an administrator or a failover, so it never counts as newer */
    RF_DATA_DAMAGED,  /* it cannot start, but may have writes that nothing else has */
};

/* A usable one, which the caller owns. */
json_t *rf_candidate_new(enum rf_data_kind kind, const char *id, time_t time);

/* Worsens its state; `remark` says why. */
void rf_candidate_mark(json_t *candidate, enum rf_data_state state, const char *remark);

/* An unknown kind counts as the first, and an unknown state as damaged. */
enum rf_data_kind rf_candidate_kind(const json_t *candidate);
enum rf_data_state rf_candidate_state(const json_t *candidate);
bool rf_candidate_is_backup(const json_t *candidate);

/* The path of a disk, borrowed; NULL if it has none. */
const char *rf_candidate_disk(const json_t *candidate, size_t index);

/* The numbers of the disks that it lacks, as in "1, 3"; NULL if it is complete. The caller frees it. */
char *rf_candidate_missing(const json_t *candidate);

/* "the copy of crm on n2 from 2027-01-02 14:00 UTC". The caller frees it. */
char *rf_candidate_text(const json_t *candidate, const char *guest);

/* Its kind for a table, as in "off-site backup". */
const char *rf_candidate_label(const json_t *candidate);

/* Takes it over, and adds it to a list that is sorted newest first. */
void rf_candidates_add(json_t *list, json_t *candidate);
