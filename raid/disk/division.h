/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Divides the disks that meet the conditions of both the system and a pool, or of several pools. */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

/* For each disk of the machine, the pool that gets it as a new member; else NULL. Members keep their place. Other disks
 * go to whoever lacks exactly as many as match, the system first. Equal disks are given out in the order of their
 * identity, but only if none is left over. The caller frees the array. Pure. */
const struct rf_pool **rf_disks_divide(const rf_profile *profile, const rf_machine *machine);

/* Who asks for how many disks, and what to change, if rf_disks_divide cannot divide them. The caller frees it. Pure. */
char *rf_division_advice(const rf_profile *profile);
