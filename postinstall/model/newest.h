/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which of two versions of a guest's data is the newer. Backups, copies and disks are all compared here.
 *
 * A lineage forks when a guest's disks are repaired, or replaced because they were lost, damaged or out of reach. That
 * moment is the new history's epoch. If the guest is also taken from another host, as in a failover, the epoch begins
 * a term. The former host may still run, write backups and even begin epochs; what it writes is then later but not
 * newer, because its term is over. All functions are pure.
 */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/lineage.h"

#include <time.h>

#define RF_EPOCH_UNKNOWN ((time_t)-1) /* written by a release without epochs */

struct rf_version {
    time_t time;  /* of its last write */
    time_t epoch; /* of its history; 0 before the first fork */
    time_t term;
};

/* The version of a backup or of a copy's point, from its "time", "epoch" and "term". */
struct rf_version rf_version_of(const json_t *described);

/* Whether it was written after `term` had ended its own. */
bool rf_version_abandoned(struct rf_version version, time_t term);

/* Whether `one` has writes that `other` lacks, and that still count. */
bool rf_version_newer(struct rf_version one, struct rf_version other);

/* Whether it has writes from before `fork` that the disk after it lacks. Such data is put aside, never overwritten. */
bool rf_version_left_behind(struct rf_version version, struct rf_fork fork);

/* The fork of a history that starts `now`, after `latest`, with the data of the time `from`: in the same term, or in
 * a new one. */
struct rf_fork rf_fork_in_place(struct rf_fork latest, time_t from, time_t now);
struct rf_fork rf_fork_taken_over(struct rf_fork latest, time_t from, time_t now);
