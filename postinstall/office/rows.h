/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads CSV and LDIF into one shape: [{"line": N, "fields": {KEY: [VALUE]}, "problem": TEXT or absent}]. A KEY is a
 * column or attribute name, reduced to its lower-case letters and digits. Values are trimmed and never empty. */
#pragma once

#include "base/core/json.h"

#include <stdbool.h>

/* The text as UTF-8 with LF line ends, from UTF-8, UTF-16 or a Western code page of Windows, DOS or the Mac. NULL if it
 * is no text. The caller frees it. */
char *rf_rows_text(const char *bytes, size_t size, rf_error **err);

/* For such a text. CSV begins with a header, from which its separator is guessed. The caller owns the result. */
bool rf_rows_are_ldif(const char *text);
json_t *rf_rows_of_ldif(const char *text, rf_error **err);
json_t *rf_rows_of_csv(const char *text, rf_error **err);

/* For these readers: appends a record to `records` and returns it, borrowed. */
json_t *rf_rows_begin(json_t *records, size_t line);

/* Adds the key, and the value unless it is empty or binary. */
void rf_rows_add(json_t *record, const char *key, const char *value);
