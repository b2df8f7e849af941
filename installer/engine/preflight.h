/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks, before any write, that the node will be reachable. Pure: it reads the machine description only. */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

enum rf_preflight_stage {
    RF_PREFLIGHT_INSTALL,     /* a first installation: every finding that leaves the node unreachable is an error */
    RF_PREFLIGHT_NEW_PROFILE, /* an admin applies a profile to a node: only a newly overlapping subnet is an error */
    RF_PREFLIGHT_INSTALLED,   /* a boot or a repair: nothing is an error */
};

/* Adds each finding, with cause and remedy, to `errors` or to `warnings`. */
void rf_preflight(const rf_profile *profile, const rf_machine *machine, enum rf_preflight_stage stage,
                  rf_problems *errors, rf_problems *warnings);
