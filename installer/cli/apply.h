/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `richtfest apply` for the commands that edit the stored profile. */
#pragma once

#include "installer/cli/frame.h"

/* Stores and applies `profile`, unless the stored text no longer has the SHA-256 `base`. Returns as a command does. */
int rf_apply_edited(struct rf_call *call, const rf_profile *profile, const char *base, rf_error **err);
