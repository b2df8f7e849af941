/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `plan` prints after the steps: the parts of a profile that are no step, and the work that remains. */
#pragma once

#include "profiles/schema/profile.h"

/* The manual steps are listed only for a node that is not `installed`; `status` knows the others'. The caller frees it. */
char *rf_plan_summary(const rf_profile *profile, bool installed);
