/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether another root can run this node: its program must understand the profile, and have the recipes that the profile names. */
#pragma once

#include "base/run/command.h"
#include "profiles/schema/profile.h"

/* Copies the recipes of the root at `running` which the one at `root` has not (somebody put them there; one that both have stays as it is), and
 * lets the program of `root` check the profile (`richtfest check`, chroot(2)). RF_BAD_PROFILE with its own words where it refuses, RF_FAILED where
 * it can't be asked. May be repeated; a kill leaves no half folder under a recipe's name. */
int rf_root_fit(rf_runner *runner, const char *running, const char *root, const rf_profile *profile, rf_error **err);
