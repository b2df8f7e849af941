/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Base64 (RFC 4648, section 4) with padding and without line breaks. */
#pragma once

#include <stddef.h>

/* The caller frees the text. */
char *rf_base64_encode(const void *data, size_t size);

/* The bytes and a NUL that is not counted; the caller frees them. NULL unless `text` is canonical base64. */
char *rf_base64_decode(const char *text, size_t *ret_size);
