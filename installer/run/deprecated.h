/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides whether a profile's deprecated values (rf_profile.deprecated) are errors or warnings. */
#pragma once

#include "profiles/schema/profile.h"

/* With the value 1 in the environment: the profile is that of an installed node. For commands on a workstation. */
#define RF_EXISTING_NODE "RICHTFEST_EXISTING_NODE"

/* Adds those to `problems` that the profile's node does not have yet. It has the ones in its stored profile, and all
 * of them when it is reinstalled, restored or upgraded. In the live system this may read the disks. */
void rf_deprecated_refuse(const rf_profile *profile, rf_problems *problems);

/* For `check`, on an accepted profile: treats subnets that overlap the uplink as deprecated. `plan` and `apply` leave
 * them to the preflight, which has another exit status. */
void rf_deprecated_overlaps(rf_profile *profile, rf_problems *problems);

/* Adds all of them to `warnings`, for a profile that was accepted. */
void rf_deprecated_warn(const rf_profile *profile, rf_problems *warnings);
