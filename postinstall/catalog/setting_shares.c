/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The type of settings that list a file server's shares. Names end up in smb.conf, a path and a Windows script. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting_list.h"
#include "profiles/yaml/suggest.h"

#include <ctype.h>
#include <string.h>

#define EXAMPLE "{name: Sales, write: [sales]}"

enum { NAME_BYTES = 64, QUOTA_MAX = 1000000 };

static const char *wrong_name(const json_t *value)
{
    static const char *const reserved[] = {"global", "globals", "home", "homes", "printers"};
    const char *text = json_string_value(value) ?: "";
    const size_t length = strlen(text);
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        if (*at < 0x80 && !isalnum(*at) && !strchr(" ._-&()", *at))
            return "is not a share name: only letters, digits, spaces and . _ - & ( ) are allowed";
    if (!length || length > NAME_BYTES || strchr(" .", *text) || strchr(" .", text[length - 1]) || strstr(text, "  "))
        return "is not a share name of 1 to 64 bytes, without double spaces, and without a dot or space at either end";
    rf_autofree char *joined = rf_replace(text, " ", ""); /* as Samba compares the names of its own sections */
    for (size_t i = 0; i < RF_COUNT(reserved); i++)
        if (strcasecmp(joined, reserved[i]) == 0)
            return "is reserved; for private folders, set `home: true`";
    return NULL;
}

static const char *wrong_group(const json_t *value)
{
    const char *wrong = rf_setting_group.wrong(value), *text = json_string_value(value);
    if (wrong)
        return wrong;
    if (strcasecmp(text, "Domain Users") == 0)
        return "includes the service accounts of all guests; use a group of your own";
    return strchr(text, '%') ? "contains %, which Samba would expand" : NULL;
}

static const char *wrong_letter(const json_t *value)
{
    const char *text = json_string_value(value);
    return text && *text >= 'D' && *text <= 'Z' && !text[1] ? NULL : "is not a drive letter from D to Z";
}

static char *spell_letter(const char *text)
{
    const bool letter = isalpha((unsigned char)*text) && !text[1 + strspn(text + 1, ":\\")];
    return letter ? rf_format("%c", toupper(*text)) : rf_strdup(text);
}

static const char *wrong_disk(const json_t *value)
{
    return json_integer_value(value) >= 1 ? NULL : "is not a disk's number; the first of `data_disks` is disk 2";
}

static const char *wrong_quota(const json_t *value)
{
    return json_integer_value(value) >= 1 && json_integer_value(value) <= QUOTA_MAX
               ? NULL
               : "is not a number of GB from 1 to 1000000";
}

static const struct rf_setting_type name = {.example = "Sales", .wrong = wrong_name};
static const struct rf_setting_type group = {.example = "sales", .wrong = wrong_group};
static const struct rf_setting_type letter = {.example = "S", .wrong = wrong_letter, .respell = spell_letter};
static const struct rf_setting_type disk = {.example = "2", .wrong = wrong_disk};
static const struct rf_setting_type quota = {.example = "100", .wrong = wrong_quota};

static const char *const keys[] = {"name", "write", "read", "letter", "disk", "quota_gb"};
static const struct rf_setting_type *const types[] = {&name, &group, &group, &letter, &disk, &quota};

static const struct rf_setting_type *type_of(const char *key)
{
    for (size_t i = 0; i < RF_COUNT(keys); i++)
        if (strcmp(keys[i], key) == 0)
            return types[i];
    return NULL;
}

static json_t *read_member(const struct rf_setting_type *type, const json_t *value)
{
    if (type == &group)
        return rf_setting_read_entries(type, value) ?: json_array();
    if (type == &disk || type == &quota)
        return rf_setting_read_integer(NULL, value);
    return type ? rf_setting_read_text(type, value) : json_deep_copy(value);
}

static json_t *read_shares(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    json_t *shares = json_is_null(value) ? NULL : json_deep_copy(value), *member;
    const char *key;
    for (size_t i = 0; i < json_array_size(shares); i++)
        json_object_foreach(json_array_get(value, i), key, member)
        {
            json_object_set_new(json_array_get(shares, i), key, read_member(type_of(key), member));
        }
    return shares;
}

static json_t *shares_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    json_t *properties = json_object();
    for (size_t i = 0; i < RF_COUNT(keys); i++) {
        json_t *schema = rf_setting_text_schema(types[i]);
        if (types[i] == &group)
            schema = rf_setting_list_schema(schema);
        json_object_set_new(properties, keys[i], schema);
    }
    return rf_setting_list_schema(json_pack("{s:s,s:o,s:[s],s:b}", "type", "object", "properties", properties,
                                            "required", "name", "additionalProperties", false));
}

/* `seen` has a set for each key whose values must be unique. */
static void check_member(const struct rf_setting_check *check, const char *at, const char *key, const json_t *value,
                         json_t *seen)
{
    const struct rf_setting_type *type = type_of(key);
    json_t *unique = json_object_get(seen, key);
    if (!type) {
        const char *near = rf_suggest(key, keys, RF_COUNT(keys));
        rf_autofree char *hint = near ? rf_format("unknown key; did you mean '%s'?", near) : NULL;
        check->problem(check->data, at, hint ?: "unknown key; a share has name, write, read, letter, disk, quota_gb");
    } else if (type == &group && json_is_array(value)) {
        rf_setting_check_entries(check, at, value, type);
    } else if (rf_setting_check_as(check, at, value, type) && unique && !rf_name_set_add(unique, value)) {
        rf_setting_say(check, at, value, "is given twice", NULL);
    }
}

/* Samba would open a share without groups to everybody. */
static void check_shares(const struct rf_setting_check *check, const json_t *value)
{
    if (!rf_setting_is_list(check, value, rf_setting_shares.example))
        return;
    rf_autojson json_t *seen = json_pack("{s:{},s:{}}", "name", "letter");
    for (size_t i = 0; i < json_array_size(value); i++) {
        json_t *share = json_array_get(value, i), *member;
        rf_autofree char *where = rf_format("[%zu]", i);
        const char *key;
        json_object_foreach(share, key, member)
        {
            rf_autofree char *at = rf_format("%s.%s", where, key);
            check_member(check, at, key, member, seen);
        }
        if (!json_object_get(share, "name") ||
            !(json_array_size(json_object_get(share, "write")) || json_array_size(json_object_get(share, "read"))))
            check->problem(check->data, where,
                           "a share needs a name and at least one group; for example '" EXAMPLE "'");
    }
}

const struct rf_setting_type rf_setting_shares = {
    .name = "shares",
    .example = "[" EXAMPLE "]",
    .check = check_shares,
    .read = read_shares,
    .schema = shares_schema,
};
