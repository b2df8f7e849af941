/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The encoding of a file with users. A code page is chosen only after reading, from the values that are used. */
#pragma once

#include "postinstall/office/rows.h"

/* The file with LF line ends and without a byte order mark. UTF-16 becomes UTF-8, and other bytes are kept. NULL if it
 * is no text, or if `rows->encoding` is unknown. The caller frees it. */
char *rf_rows_text(const struct rf_rows *rows, const char *bytes, size_t size, rf_error **err);

/* A column's title as printable UTF-8. The caller frees it. */
char *rf_rows_title(const struct rf_rows *rows, const char *bytes);

/* Converts the used values that are not UTF-8, and returns the name of their encoding, or "utf-8" if there are none.
 * Without `rows->encoding`, fails unless exactly one of Excel's code pages gives plausible names. */
const char *rf_rows_decode(struct rf_rows *rows, rf_error **err);

/* Whether a name lost letters, or was converted wrongly, before it was written to the file. */
bool rf_rows_is_garbled(const char *name);
