/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The disk filter of an answer file. It takes one glob pattern per udev property and no list, so the serial numbers
 * are merged into one pattern: "AB12" and "AB34" become "AB[13][24]". That pattern matches further strings, and is
 * therefore tested against every other disk of the machine.
 */
#pragma once

#include "raid/disk/match.h"

/* {PROPERTY: PATTERN, …} for `filter-match = "any"`; the caller owns it. NULL and a problem if the chosen disks (at
 * least one) cannot be singled out. Pure. */
json_t *rf_serial_filter(const struct rf_match *match, rf_problems *problems);
