/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Types of settings that supply variables and text files. No message quotes a value. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting_list.h"

#include <ctype.h>
#include <string.h>

#define FILE_EXAMPLE "{path: app.env, text: \"MODE=production\"}"

enum { PATH_BYTES = 200 };

static json_t *read_values(const struct rf_recipe_setting *setting, const json_t *given)
{
    (void)setting;
    json_t *values = json_is_null(given) ? NULL : json_deep_copy(given), *value;
    const char *name;
    json_object_foreach((json_t *)given, name, value)
    {
        if (json_is_integer(value) || json_is_boolean(value))
            json_object_set_new(values, name, rf_setting_read_text(&rf_setting_text, value));
    }
    return values;
}

static void check_values(const struct rf_setting_check *check, const json_t *values)
{
    const char *name;
    json_t *value;
    if (!json_is_object(values))
        check->problem(check->data, "", "is not a mapping; write for example '{DB_USER: app}'");
    json_object_foreach((json_t *)values, name, value)
    {
        rf_autofree char *at = rf_format(".%s", name);
        if (isdigit((unsigned char)*name) || strchr(name, '-'))
            check->problem(check->data, at, "is not a variable name of letters, digits and underscores");
        else if (!json_is_string(value))
            check->problem(check->data, at, "needs a single value; write \"\" for an empty one");
    }
}

static json_t *values_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_schema_or_empty(json_pack("{s:s}", "type", "object"));
}

const struct rf_setting_type rf_setting_values = {
    .name = "values",
    .example = "{DB_USER: app}",
    .check = check_values,
    .read = read_values,
    .schema = values_schema,
};

/* Without a leading "./", as compose files write it. */
static json_t *read_files(const struct rf_recipe_setting *setting, const json_t *given)
{
    (void)setting;
    json_t *files = json_is_null(given) ? NULL : json_deep_copy(given);
    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *path = rf_json_string(json_array_get(given, i), "path");
        if (path && strncmp(path, "./", 2) == 0)
            json_object_set_new(json_array_get(files, i), "path", json_string(path + 2));
    }
    return files;
}

static const char *wrong_file(const json_t *file, json_t *seen)
{
    const char *path = rf_json_string(file, "path");
    if (!path || !rf_json_string(file, "text") || json_object_size(file) != 2)
        return "a file has a path and a text; for example '" FILE_EXAMPLE "'";
    rf_autofree char *framed = rf_format("/%s/", path);
    if (strstr(framed, "//") || strstr(framed, "/./") || strstr(framed, "/../") || strlen(path) > PATH_BYTES)
        return "the path must be relative, without `..`, and at most 200 bytes long";
    if (strcmp(path, "compose.yaml") == 0)
        return "compose.yaml is the setting `compose`";
    return rf_name_set_add(seen, json_object_get(file, "path")) ? NULL : "this path is given twice";
}

static void check_files(const struct rf_setting_check *check, const json_t *files)
{
    rf_autojson json_t *seen = json_object();
    if (!rf_setting_is_list(check, json_is_array(files) ? files : NULL, rf_setting_files.example))
        return;
    for (size_t i = 0; i < json_array_size(files); i++) {
        rf_autofree char *at = rf_format("[%zu]", i);
        const char *wrong = wrong_file(json_array_get(files, i), seen);
        if (wrong)
            check->problem(check->data, at, wrong);
    }
}

static json_t *files_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_setting_list_schema(json_pack("{s:s,s:{s:{s:s},s:{s:s}},s:[s,s],s:b}", "type", "object", "properties",
                                            "path", "type", "string", "text", "type", "string", "required", "path",
                                            "text", "additionalProperties", false));
}

const struct rf_setting_type rf_setting_files = {
    .name = "files",
    .example = "[" FILE_EXAMPLE "]",
    .check = check_files,
    .read = read_files,
    .schema = files_schema,
};
