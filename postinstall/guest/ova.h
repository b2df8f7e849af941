/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The members of an OVA, which is a tar archive. Nothing is extracted. */
#pragma once

#include "base/core/json.h"

#include <stdbool.h>

/* Whether the file starts with a tar header. */
bool rf_ova_detect(const char *path);

/* Whether `name` is a file name without a directory, a URL scheme or control characters. */
bool rf_ova_plain_name(const char *name);

/* An object of name → {"offset", "length"}, which the caller owns. Refuses a truncated archive, and one with a member
 * that is no regular file with a plain, unique name. */
json_t *rf_ova_members(const char *path, rf_error **err);
