/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a compose file needs that a guest's settings lack. The guest may have it already, so these are warnings. */
#pragma once

#include <jansson.h>

/* Messages for the valid settings of a `containers` guest with that address. The caller owns the array. */
json_t *rf_compose_review(const json_t *settings, const char *address);
