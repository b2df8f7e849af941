/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The end of security support, of the node's Debian and of the guests' applications. */
#pragma once

#include "base/core/json.h"

#include <time.h>

/* {"name": "Debian", "version", "end_of_support"} of the system below `root`, which the caller owns; NULL if unknown. */
json_t *rf_debian_support(const char *root);

/* From two months before `end` on, "reaches its end of support on DATE", and "reached …" afterwards; else NULL. The
 * caller frees it. Pure. */
char *rf_support_warning(time_t end, time_t now);
