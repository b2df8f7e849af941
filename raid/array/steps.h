/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps that create and assemble arrays. */
#pragma once

#include "raid/disk/steps.h"

extern const struct rf_step_ops rf_step_array; /* arg: struct rf_layout_array */
extern const struct rf_step_ops
    rf_step_join; /* the same on a running node: takes disks into an array that runs, never makes one */

/* Makes the array run under its own name with all members that are there, without ever creating one: assembles it, also
 * degraded; stops a run under another name (udev's, of an earlier boot) first; puts back members that fell out. */
int rf_array_assemble(struct rf_step_env *env, const struct rf_layout_array *array, rf_error **err);
