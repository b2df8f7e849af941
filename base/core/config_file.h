/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Generated configuration files below a root directory. A NULL text means that the file is absent. */
#pragma once

#include "base/core/file.h"

/* Whether the file has exactly this text. */
bool rf_config_file_is(const char *root, const char *path, const char *text);

/* Writes it atomically, creating its directories, or removes it. A file that is already right keeps its timestamp. */
int rf_config_file_set(const char *root, const char *path, const char *text, mode_t mode, rf_error **err);

/* The first value of a line "KEY=VALUE" below the header line of `text` (may be NULL); or NULL. The caller frees it. */
char *rf_config_value(const char *text, const char *key);

/* The same from *cursor on, which moves past the match. */
char *rf_config_next(const char **cursor, const char *key);
