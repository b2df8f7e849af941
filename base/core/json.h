/* SPDX-License-Identifier: GPL-3.0-or-later */
/* jansson with our guards and errors. */
#pragma once

#include "base/core/error.h"

#include <jansson.h>

static inline void rf_guard_json(json_t **json)
{
    json_decref(*json);
}

#define rf_autojson RF_CLEANUP(rf_guard_json)

/* A document from a file, at most `max` bytes. */
json_t *rf_json_load(const char *path, size_t max, rf_error **err);

/* Indented, keys in the order in which they were set, newline at the end; the caller frees it. */
char *rf_json_text(const json_t *json);

/* A string member or NULL; an integer member or `fallback`. */
const char *rf_json_string(const json_t *object, const char *key);
json_int_t rf_json_integer(const json_t *object, const char *key, json_int_t fallback);

/* A string member, or "" if there is none; and whether that equals `value`. */
const char *rf_json_field(const json_t *object, const char *key);
bool rf_json_is(const json_t *object, const char *key, const char *value);

/* Whether the member is that boolean. A missing one is neither. */
bool rf_json_true(const json_t *object, const char *key);
bool rf_json_false(const json_t *object, const char *key);

/* Whether an array has this string. */
bool rf_json_contains(const json_t *array, const char *text);

/* The first object of an array whose member `key` is `value`, or NULL. Borrowed. */
json_t *rf_json_find(const json_t *array, const char *key, const char *value);

/* The strings of an array with `separator` between them; NULL if it is empty. The caller frees it. */
char *rf_json_join(const json_t *array, const char *separator);

/* Replaces the file atomically with rf_json_text, readable by its owner alone. */
int rf_json_save(const char *path, const json_t *json, rf_error **err);
