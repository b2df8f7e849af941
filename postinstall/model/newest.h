/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which of two versions of a guest's data is the newer. Backups, copies and disks are all compared here.
 *
 * A lineage forks when a guest gets a disk in place of one that was lost or out of reach: in a failover, or in the
 * restore or import of a lost guest. That moment is the new history's epoch. The former host may still run and write
 * backups, which are then later but not newer. All functions are pure.
 */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/lineage.h"

#include <time.h>

#define RF_EPOCH_UNKNOWN ((time_t)-1) /* written by a release without epochs */

struct rf_version {
    time_t time;  /* of its last write */
    time_t epoch; /* of its history; 0 before the first fork */
};

/* The version of a backup or of a copy's point, from its "time" and "epoch". */
struct rf_version rf_version_of(const json_t *described);

/* Whether it was written after the history that began at `epoch` had replaced its own. */
bool rf_version_abandoned(struct rf_version version, time_t epoch);

/* Whether `one` has writes that `other` lacks, and that still count. */
bool rf_version_newer(struct rf_version one, struct rf_version other);

/* Whether it has writes from before `fork` that the disk after it lacks. Such data is put aside, never overwritten. */
bool rf_version_left_behind(struct rf_version version, struct rf_fork fork);

/* The fork of a history that starts `now`, after the epoch `latest`, with the data of the time `from`. */
struct rf_fork rf_fork_after(time_t latest, time_t from, time_t now);
