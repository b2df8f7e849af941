/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether a single disk meets the conditions of storage.disks. All functions are pure. */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

/* Why the disk does not match, which the caller frees; NULL if it does. `tolerant` widens the size range. */
char *rf_disk_mismatch(const rf_profile *profile, const struct rf_disk *disk, bool tolerant);

/* Whether too few of the machine's disks match without that tolerance. */
bool rf_disks_need_tolerance(const rf_profile *profile, const rf_machine *machine);

/* The listed serial numbers, WWNs and paths that no disk has, which the caller frees; NULL if there are none. */
char *rf_disks_absent(const struct rf_disk_match *match, const rf_machine *machine);
