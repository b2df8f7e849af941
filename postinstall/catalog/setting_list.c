/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Types of settings that are lists of names: groups, and paths of OUs. */
#include "postinstall/catalog/setting_list.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/yaml/lookalike.h"

#include <ctype.h>
#include <string.h>

enum {
    ENTRIES_MAX = 1000,
    NAME_BYTES = 64, /* MS-ADA1/ADA3: upper range of `ou` and `cn` */
    DEPTH_MAX = 8,   /* units inside each other; more is a mistake */
};

static const char *wrong_name(const char *text, size_t length)
{
    if (length == 0 || length > NAME_BYTES)
        return "is not a name of 1 to 64 bytes";
    if (text[0] == ' ' || text[length - 1] == ' ')
        return "has a name that begins or ends with a space";
    for (size_t i = 0; i < length; i++)
        if (iscntrl((unsigned char)text[i]))
            return "contains a control character";
    return NULL;
}

/* A group's name is also a sAMAccountName (MS-SAMR 3.1.1.6). */
static const char *wrong_group(const json_t *value)
{
    const char *text = json_string_value(value), *wrong = text ? wrong_name(text, strlen(text)) : "is not a string";
    if (wrong)
        return wrong;
    if (strpbrk(text, "\"/\\[]:;|=,+*?<>@#"))
        return "contains one of the characters \" / \\ [ ] : ; | = , + * ? < > @ #, which are not allowed in a name";
    return text[strlen(text) - 1] == '.' ? "ends with a dot, which is not allowed in a group's name" : NULL;
}

/* Recipes escape an OU's name. Refused is what suggests a distinguished name or a Windows path. */
static const char *wrong_path(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text)
        return "is not a string";
    if (strpbrk(text, "\"\\;=<>#"))
        return "contains one of the characters \" \\ ; = < > #, which are not allowed; separate nested OUs with /";
    for (unsigned depth = 1;; depth++) {
        size_t length = strcspn(text, "/");
        const char *wrong = wrong_name(text, length);
        if (wrong || !text[length])
            return wrong;
        if (depth == DEPTH_MAX)
            return "has more than 8 parts";
        text += length + 1;
    }
}

static char *pasted(const char *text)
{
    return rf_lookalike_pasted(text, true);
}

const struct rf_setting_type rf_setting_group = {.example = RF_NAME_EXAMPLE,
                                                 .wrong = wrong_group,
                                                 .deprecated = pasted};

static const struct rf_setting_type path = {.example = "Firma/" RF_NAME_EXAMPLE,
                                            .wrong = wrong_path,
                                            .deprecated = pasted};

static char *folded(const json_t *name)
{
    return json_is_string(name) ? rf_spell_lower(json_string_value(name)) : NULL;
}

bool rf_name_set_add(json_t *set, const json_t *name)
{
    rf_autofree char *key = folded(name);
    return !key || (!json_object_get(set, key) && json_object_set_new(set, key, json_true()) == 0);
}

bool rf_name_set_has(const json_t *set, const json_t *name)
{
    rf_autofree char *key = folded(name);
    return key && json_object_get(set, key);
}

const char *rf_setting_reserved(const struct rf_recipe_setting *setting, const json_t *name)
{
    rf_autofree char *key = folded(name);
    return setting && key ? rf_json_string(setting->reserved, key) : NULL;
}

bool rf_setting_is_list(const struct rf_setting_check *check, const json_t *value, const char *example)
{
    if (json_is_array(value) && json_array_size(value) <= ENTRIES_MAX)
        return true;
    rf_setting_say(check, "", json_is_array(value) ? NULL : value,
                   json_is_array(value) ? "has more than 1000 entries" : "is not a list", example);
    return false;
}

void rf_setting_check_entries(const struct rf_setting_check *check, const char *where, const json_t *list,
                              const struct rf_setting_type *type)
{
    rf_autojson json_t *seen = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        rf_autofree char *at = rf_format("%s[%zu]", where, i);
        if (rf_setting_check_as(check, at, entry, type) && !rf_name_set_add(seen, entry))
            rf_setting_say(check, at, entry, "is given twice", NULL);
    }
}

json_t *rf_setting_read_entries(const struct rf_setting_type *type, const json_t *list)
{
    if (json_is_string(list) && !strchr(json_string_value(list), ',')) /* a comma may be meant as a separator */
        return json_pack("[o]", rf_setting_read_text(type, list));
    if (!json_is_array(list))
        return json_is_null(list) ? NULL : json_deep_copy(list);
    json_t *entries = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_append_new(entries, rf_setting_read_text(type, json_array_get(list, i)));
    return entries;
}

json_t *rf_setting_list_schema(json_t *items)
{
    json_t *list =
        rf_schema_or_empty(json_pack("{ss so si}", "type", "array", "items", items, "maxItems", ENTRIES_MAX));
    return json_object_get(items, "properties") ? list : rf_schema_or_single(list);
}

static void check_names(const struct rf_setting_check *check, const json_t *value)
{
    if (!rf_setting_is_list(check, value, rf_setting_names.example))
        return;
    rf_setting_check_entries(check, "", value, &rf_setting_group);
    for (size_t i = 0; i < json_array_size(value); i++) {
        const char *reason = rf_setting_reserved(check->setting, json_array_get(value, i));
        rf_autofree char *at = rf_format("[%zu]", i);
        if (reason)
            rf_setting_deprecate(check, at, json_array_get(value, i), reason);
    }
}

static void check_paths(const struct rf_setting_check *check, const json_t *value)
{
    if (rf_setting_is_list(check, value, rf_setting_paths.example))
        rf_setting_check_entries(check, "", value, &path);
}

static json_t *read_list(const struct rf_recipe_setting *setting, const json_t *value)
{
    return rf_setting_read_entries(setting->type == &rf_setting_paths ? &path : &rf_setting_group, value);
}

static json_t *list_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_setting_list_schema(rf_setting_text_schema(&rf_setting_text));
}

const struct rf_setting_type rf_setting_names = {
    .name = "names",
    .example = "[" RF_NAME_EXAMPLE "]",
    .check = check_names,
    .read = read_list,
    .schema = list_schema,
};

const struct rf_setting_type rf_setting_paths = {
    .name = "paths",
    .example = "[Firma/" RF_NAME_EXAMPLE "]",
    .check = check_paths,
    .read = read_list,
    .schema = list_schema,
};
