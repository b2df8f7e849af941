/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/json.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>

json_t *rf_json_load(const char *path, size_t max, rf_error **err)
{
    rf_autofree char *text = NULL;
    size_t size;
    if (rf_read_file(path, max, &text, &size, err) < 0)
        return NULL;
    json_error_t why;
    json_t *json = json_loadb(text, size, JSON_REJECT_DUPLICATES, &why);
    if (!json)
        rf_fail(err, RF_FAILED, "%s:%d:%d: invalid JSON: %s", path, why.line, why.column, why.text);
    return json;
}

char *rf_json_text(const json_t *json)
{
    rf_autofree char *text = json_dumps(json, JSON_INDENT(2) | JSON_ENCODE_ANY);
    return rf_format("%s\n", text ? text : "null");
}

const char *rf_json_string(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

json_int_t rf_json_integer(const json_t *object, const char *key, json_int_t fallback)
{
    const json_t *value = json_object_get(object, key);
    return json_is_integer(value) ? json_integer_value(value) : fallback;
}

const char *rf_json_field(const json_t *object, const char *key)
{
    return rf_json_string(object, key) ?: "";
}

bool rf_json_is(const json_t *object, const char *key, const char *value)
{
    return rf_same(rf_json_field(object, key), value);
}

bool rf_json_true(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

bool rf_json_false(const json_t *object, const char *key)
{
    return json_is_false(json_object_get(object, key));
}

bool rf_json_contains(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (rf_same(json_string_value(json_array_get(array, i)), text))
            return true;
    return false;
}

json_t *rf_json_find(const json_t *array, const char *key, const char *value)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (rf_json_is(json_array_get(array, i), key, value))
            return json_array_get(array, i);
    return NULL;
}

char *rf_json_join(const json_t *array, const char *separator)
{
    char *text = NULL;
    size_t length = 0;
    for (size_t i = 0; i < json_array_size(array); i++)
        rf_append_at(&text, &length, "%s%s", i ? separator : "", json_string_value(json_array_get(array, i)) ?: "");
    return text;
}

int rf_json_save(const char *path, const json_t *json, rf_error **err)
{
    rf_autosecret char *text = rf_json_text(json);
    return rf_write_file(path, text, strlen(text), 0600, err);
}
