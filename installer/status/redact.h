/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Removes secrets from text that leaves the machine. */
#pragma once

#include "base/core/json.h"

#define RF_HIDDEN "(hidden)"

/* The passwords, keys and tokens that the node below `root` stores, as the keys of an object. Files that cannot be read
 * are skipped. The caller owns it. */
json_t *rf_redact_stored_secrets(const char *root);

/* Adds a secret to such an object. One of a few characters is ignored, because hiding it everywhere would reveal it. */
void rf_redact_add(json_t *secrets, const char *secret);

/* Removes the plain words of `shown` from such an object. Hiding a guest's name would reveal that it is a password. */
void rf_redact_spare_words(json_t *secrets, const char *shown);

/* A copy of `text` without `secrets` (words and numbers only where they stand alone), without the login and path of any
 * URL, and without whatever else has the form of a secret. JSON stays valid. The caller frees it. */
char *rf_redact(const json_t *secrets, const char *text);
