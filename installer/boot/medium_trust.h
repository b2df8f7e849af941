/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether a node may use an ISO, according to `updates.signers`. */
#pragma once

#include "profiles/schema/profile.h"

/* Without signers, every ISO is admitted. Otherwise the one mounted at `medium` must be signed by one of them, hold
 * exactly the signed payloads, and unless `allow_older`, be no older than the running system. RF_BAD_MACHINE if not.
 * `profile` may be gleaned. */
int rf_medium_admit(const rf_profile *profile, const char *medium, bool allow_older, rf_error **err);
