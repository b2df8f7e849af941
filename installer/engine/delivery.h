/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a profile must satisfy before it may install a machine: its signature, its expiry and its machine binding. */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

#include <time.h>

/* Adds a problem if delivery.expires is before `now`. */
void rf_delivery_check_expiry(const rf_profile *profile, time_t now, rf_problems *problems);

/* Whether delivery.machine sets any value. */
bool rf_delivery_is_bound(const rf_profile *profile);

/* Adds a problem for each value of delivery.machine that `machine` does not have. */
void rf_delivery_check_machine(const rf_profile *profile, const rf_machine *machine, rf_problems *problems);

/* Both checks. Returns RF_OK, RF_BAD_PROFILE (expired) or RF_BAD_MACHINE. `machine` may be NULL if it is not known
 * yet. An installed node passes both. */
enum rf_code rf_delivery_check(const rf_profile *profile, const rf_machine *machine, time_t now, rf_problems *problems);

/* Reads the signature of the profile file `profile_path` from `path`, or if that is NULL from PROFILE.sig. The caller
 * frees *ret_signature, which stays NULL if PROFILE.sig does not exist. */
int rf_delivery_read_signature(const char *profile_path, const char *path, char **ret_signature, rf_error **err);

/* Checks the signature of a profile file that is applied by hand. It is required if the ISO mounted at `medium` has
 * allowed signers, unless this machine is a node already. Call it before any setting of the profile is used. */
int rf_delivery_verify_file(const char *path, const rf_profile *profile, const char *medium, rf_error **err);

/* rf_delivery_check at the current time, with its problems as an error. */
int rf_delivery_admit(const rf_profile *profile, const rf_machine *machine, rf_error **err);
