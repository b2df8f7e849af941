/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The encodings in which editors and PowerShell save a text. */
#pragma once

#include <stddef.h>

/* The UTF-8 form of a text that begins with a UTF-16 byte order mark, or else a copy. Either is NUL-terminated.
 * Damaged UTF-16 becomes invalid UTF-8 at the same place. The caller frees it. */
char *rf_utf8_from(const char *bytes, size_t size, size_t *ret_size);

/* The length of the UTF-8 byte order mark that a NUL-terminated text begins with; 0 if there is none. */
size_t rf_utf8_mark(const char *text);

/* Rewrites JSON's escaped surrogate pairs ("\ud83d\udd11") as YAML's escapes ("\U0001F511"), in place. Returns the new
 * size. */
size_t rf_join_surrogates(char *text, size_t size);
