/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The type of settings that list users. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting_list.h"
#include "profiles/values/system_names.h"
#include "profiles/yaml/suggest.h"

#include <ctype.h>
#include <string.h>

enum {
    ACCOUNT_BYTES = 20, /* MS-ADTS 3.1.1.6.2: sAMAccountName of a user */
    WORDS_MAX = 256,
};

#define USER_EXAMPLE "{name: anna, given: Anna, surname: Muster}"

/* Letters, digits, dots, hyphens and underscores: what Unix systems that join the directory take too. */
static const char *wrong_account(const json_t *value)
{
    static const char *const taken[] = {"administrator",      "admin", "guest", "krbtgt", "richtfest-probe",
                                        "richtfest-stranger", "root"};
    const char *text = json_string_value(value);
    size_t length = text ? strlen(text) : 0;
    if (length == 0 || length > ACCOUNT_BYTES || !isalnum((unsigned char)text[0]) || text[length - 1] == '.')
        return "is not an account name of 1 to 20 letters (a to z), digits, dots, hyphens and underscores, the first "
               "a letter or digit";
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)text[i]) && !strchr("._-", text[i]))
            return "is not an account name: only letters (a to z), digits, dots, hyphens and underscores are allowed";
    for (size_t i = 0; i < RF_COUNT(taken); i++)
        if (strcasecmp(text, taken[i]) == 0)
            return "is reserved for the system; choose another name";
    return strncasecmp(text, "svc-", 4) == 0
               ? "begins with svc-, which is reserved for guests' service accounts; choose another name"
               : NULL;
}

static const struct rf_setting_type account = {.example = "anna", .wrong = wrong_account};

/* In the order of messages. `groups` is a list of its type. */
static const char *const keys[] = {"name", "given", "surname", "mail", "groups"};
static const struct rf_setting_type *const types[] = {&account, &rf_setting_text, &rf_setting_text, &rf_setting_email,
                                                      &rf_setting_group};

static const struct rf_setting_type *type_of(const char *key)
{
    for (size_t i = 0; i < RF_COUNT(keys); i++)
        if (strcmp(keys[i], key) == 0)
            return types[i];
    return NULL;
}

static json_t *read_user(const json_t *user)
{
    json_t *read = json_object(), *value;
    const char *key;
    json_object_foreach((json_t *)user, key, value)
    {
        const struct rf_setting_type *type = type_of(key);
        json_t *member = type == &rf_setting_group ? rf_setting_read_entries(type, value)
                         : type                    ? rf_setting_read_text(type, value)
                                                   : json_deep_copy(value);
        if (member)
            json_object_set_new(read, key, member);
    }
    return read;
}

static json_t *read_accounts(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    if (!json_is_array(value))
        return json_is_null(value) ? NULL : json_deep_copy(value);
    json_t *users = json_array();
    for (size_t i = 0; i < json_array_size(value); i++) {
        const json_t *user = json_array_get(value, i);
        json_array_append_new(users, json_is_object(user) ? read_user(user) : json_deep_copy(user));
    }
    return users;
}

static json_t *accounts_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    json_t *properties = json_object();
    for (size_t i = 0; i < RF_COUNT(keys); i++) {
        json_t *schema = rf_setting_text_schema(types[i]);
        if (types[i] == &account)
            json_object_set_new(schema, "pattern", json_string("^\\s*[A-Za-z0-9][A-Za-z0-9._-]{0,19}\\s*$"));
        json_object_set_new(properties, keys[i],
                            types[i] == &rf_setting_group ? rf_setting_list_schema(schema) : schema);
    }
    return rf_setting_list_schema(json_pack("{ss so s[s] sb}", "type", "object", "properties", properties, "required",
                                            "name", "additionalProperties", 0));
}

/* One run over a list of users. */
struct users {
    const struct rf_setting_check *check;
    json_t *listed; /* the groups that they may be in, as written; NULL: any */
    json_t *groups; /* the same as a set */
    json_t *own;    /* of those, the ones that the profile and this setting name */
    json_t *names;  /* of the users so far */
};

static void clear_users(struct users *users)
{
    json_decref(users->listed);
    json_decref(users->groups);
    json_decref(users->own);
    json_decref(users->names);
}

static json_t *set_of(const json_t *names)
{
    json_t *set = json_object();
    for (size_t i = 0; i < json_array_size(names); i++)
        rf_name_set_add(set, json_array_get(names, i));
    return set;
}

static void collect_groups(struct users *users)
{
    const struct rf_recipe_setting *setting = users->check->setting;
    if (!setting->groups || !users->check->settings)
        return;
    users->listed = json_array();
    json_array_extend(users->listed, json_object_get(users->check->settings, setting->groups));
    json_array_extend(users->listed, setting->more_groups);
    users->own = set_of(users->listed);
    if (setting->groups_setting)
        json_array_extend(users->listed, setting->groups_setting->more_groups);
    users->groups = set_of(users->listed);
}

/* Why useradd would not create this user, or NULL. */
static const char *wrong_locally(const char *name)
{
    if (rf_is_system_name(name))
        return "is a system account or group of Debian; choose another name";
    return name[strspn(name, "0123456789")] ? NULL : "is a number, which useradd refuses as a name; add a letter";
}

static void check_name(const struct users *users, const char *at, const json_t *name)
{
    const struct rf_setting_check *check = users->check;
    const char *text = json_string_value(name);
    rf_autofree char *ascii = text ? rf_spell_ascii(text) : NULL;
    rf_autojson json_t *suggestion = ascii ? json_string(ascii) : NULL;
    if (suggestion && !wrong_account(suggestion)) {
        rf_setting_say(check, at, name, "is not an account name: its letters must be a to z", ascii);
        return;
    }
    if (!rf_setting_check_as(check, at, name, &account))
        return;
    if (!rf_name_set_add(users->names, name))
        rf_setting_say(check, at, name, "is given twice; user names must be unique", NULL);
    if (rf_name_set_has(users->own, name))
        rf_setting_say(check, at, name, "is also the name of a group; names must be unique in a domain", NULL);
    const char *reason = rf_setting_reserved(check->setting, name);
    if (!reason && check->local && check->setting->without_directory)
        reason = wrong_locally(text);
    if (reason)
        rf_setting_deprecate(check, at, name, reason);
}

static char *unknown_group(const struct users *users, const json_t *group)
{
    const struct rf_recipe_setting *setting = users->check->setting;
    const char *words[WORDS_MAX], *reason = rf_setting_reserved(setting->groups_setting, group);
    size_t count = 0;
    if (reason)
        return rf_strdup(reason);
    for (; count < json_array_size(users->listed) && count < WORDS_MAX; count++)
        words[count] = json_string_value(json_array_get(users->listed, count));
    const char *near = rf_suggest(json_string_value(group), words, count);
    return near ? rf_format("is not a group in settings.%s; did you mean '%s'?", setting->groups, near)
                : rf_format("is not a group in settings.%s; add it there", setting->groups);
}

static void check_groups(const struct users *users, const char *where, const json_t *groups)
{
    if (!json_is_array(groups))
        rf_setting_say(users->check, where, groups, "is not a list", rf_setting_names.example);
    /* A deprecated name is reported where the group is defined, not for each of its members. */
    struct rf_setting_check quiet = *users->check;
    quiet.deprecated = users->listed ? NULL : quiet.deprecated;
    rf_setting_check_entries(&quiet, where, groups, &rf_setting_group);
    for (size_t i = 0; users->listed && i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        if (!json_is_string(group) || rf_name_set_has(users->groups, group))
            continue;
        rf_autofree char *at = rf_format("%s[%zu]", where, i), *wrong = unknown_group(users, group);
        rf_setting_say(users->check, at, group, wrong, NULL);
    }
}

static void check_member(const struct users *users, const char *at, const char *key, const json_t *value)
{
    const struct rf_setting_check *check = users->check;
    const struct rf_setting_type *type = type_of(key);
    if (type == &account) {
        check_name(users, at, value);
    } else if (type == &rf_setting_group) {
        check_groups(users, at, value);
    } else if (type) {
        rf_setting_check_as(check, at, value, type);
    } else {
        const char *near = rf_suggest(key, keys, RF_COUNT(keys));
        rf_autofree char *unknown = near ? rf_format("unknown key; did you mean '%s'?", near)
                                         : rf_strdup("unknown key; a user has name, given, surname, mail, groups");
        check->problem(check->data, at, unknown);
    }
}

static void check_user(const struct users *users, const char *where, const json_t *user)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)user, key, value)
    {
        rf_autofree char *at = rf_format("%s.%s", where, key);
        check_member(users, at, key, value);
    }
    if (!json_is_object(user))
        rf_setting_say(users->check, where, user, "is not a user", USER_EXAMPLE);
    else if (!json_object_get(user, "name"))
        users->check->problem(users->check->data, where, "a user needs a name; for example '" USER_EXAMPLE "'");
}

static void check_accounts(const struct rf_setting_check *check, const json_t *value)
{
    if (!rf_setting_is_list(check, value, rf_setting_accounts.example))
        return;
    RF_CLEANUP(clear_users) struct users users = {.check = check, .names = json_object()};
    collect_groups(&users);
    for (size_t i = 0; i < json_array_size(value); i++) {
        rf_autofree char *where = rf_format("[%zu]", i);
        check_user(&users, where, json_array_get(value, i));
    }
}

const struct rf_setting_type rf_setting_accounts = {
    .name = "accounts",
    .example = "[" USER_EXAMPLE "]",
    .check = check_accounts,
    .read = read_accounts,
    .schema = accounts_schema,
};
