/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value formats of the `proxmox` section. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_pattern rf_pattern_country; /* two lower-case letters */

/* In both, a choice's value is its index. */
extern const struct rf_choice rf_proxmox_filesystems[], rf_proxmox_keyboards[];
