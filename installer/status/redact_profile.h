/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A profile as a bug report may show it. */
#pragma once

#include "base/core/json.h"

/* YAML without comments, and without the values that may be secret. It need not be a valid profile. Hidden values that
 * look like secrets are added to `secrets` (installer/status/redact.h), because logs may quote it. The caller frees
 * it. */
char *rf_redact_profile(const char *text, size_t size, json_t *secrets);
