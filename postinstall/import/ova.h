/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The members of an OVA, which is a tar archive. Nothing is extracted. */
#pragma once

#include "base/core/json.h"

/* Whether the file starts with a tar header. */
bool rf_ova_detect(const char *path);

/* Whether `name` is relative, and has no "..", URL scheme or control character. */
bool rf_ova_relative_name(const char *name);

/* An object of name → {"offset", "length"}, which the caller owns. Refuses a truncated archive, and one with a member
 * that is no regular file with a relative, unique name. */
json_t *rf_ova_members(const char *path, rf_error **err);
