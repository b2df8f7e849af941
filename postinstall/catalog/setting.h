/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A recipe's settings: what a guest of the profile may say below `settings`. Each type is one row with the check of a value; a list's
 * or an object's check says which part of it is wrong, so that the message stands at that part.
 */
#pragma once

#include "profiles/values/spelling.h"

#include <jansson.h>
#include <stddef.h>

struct rf_setting_type;

struct rf_recipe_setting {
    char *name, *title;
    const struct rf_setting_type *type;
    bool required, without_directory; /* the second: it counts only where the guest is in no directory */
    json_t *fallback;                 /* or NULL */
    char *first_label_of;             /* the default is this other setting's first DNS label; or NULL */
    char *required_with;              /* it is required if this other setting is set; or NULL */
    json_t *choices;                  /* of `choice`: array of strings; else NULL */
    json_t *places;                   /* of `dial`: what it may hold, the number's first; array of strings; else NULL */
    json_int_t min, max;              /* of `integer`, both included */
    char *groups; /* of `accounts`: the setting of type `names` that lists the groups they may be in; or NULL: any */
    /* Groups that are there anyway, array of strings, or NULL. Of `accounts`: that they may be in beyond that list; of `names`: that
     * members may name beyond what it lists. */
    json_t *more_groups;
    const struct rf_recipe_setting *groups_setting; /* the one that `groups` names, or NULL */
    json_t *reserved; /* of `names` and `accounts`: the reason for each reserved name, by that name in lower case */
};

struct rf_setting_check {
    const struct rf_recipe_setting *setting;
    const json_t *settings; /* all the guest's settings, defaults filled in, for what one says about another; or NULL */
    /* Called for each problem: `where` is the part of the value ("" or "[1].mail"), `text` a whole message. */
    void (*problem)(void *data, const char *where, const char *text);
    void *data;
    /* The same for a deprecated value (rf_profile.deprecated); may be NULL. */
    void (*deprecated)(void *data, const char *where, const char *text);
    bool local; /* the guest has no directory, so accounts are created by useradd */
};

struct rf_setting_type {
    const char *name;
    const char *example;
    /* NULL where a simple value is fine, else what is wrong with it ("is not …"; a constant). NULL for the others. */
    const char *(*wrong)(const json_t *value);
    /* For types whose check needs more than the value, or says more than one problem. */
    void (*check)(const struct rf_setting_check *check, const json_t *value);

    /* Of a type whose value is a text; each is optional. */
    rf_respell *respell;                   /* the canonical form of a text that is wrong or deprecated as written */
    char *(*deprecated)(const char *text); /* like `wrong`, for a value that passes it; the caller frees it */
    const char *spellings;                 /* what the JSON Schema accepts (ECMA-262) */

    /* Of the other types: rf_setting_read and rf_setting_schema. */
    json_t *(*read)(const struct rf_recipe_setting *setting, const json_t *value);
    json_t *(*schema)(const struct rf_recipe_setting *setting);
};

/* NULL for an unknown name. */
const struct rf_setting_type *rf_setting_type(const char *name);

/* "boolean, choice, …": for messages. The caller frees it. */
char *rf_setting_type_names(void);

/* A value of the profile in its canonical spelling, for the checks and the guest. A value that is valid as written
 * stays as it is. NULL for a list without a value, which counts as left out. The caller owns it. Pure. */
json_t *rf_setting_read(const struct rf_recipe_setting *setting, const json_t *value);

/* The JSON Schema of all spellings of a value. The caller owns it. */
json_t *rf_setting_schema(const struct rf_recipe_setting *setting);

/* Tells every problem of a value that was read. Pure. */
void rf_setting_check(const struct rf_setting_check *check, const json_t *value);

/* The first problem of a value as a whole message without its place, or NULL. The caller frees it. */
char *rf_setting_wrong(const struct rf_recipe_setting *setting, const json_t *value);

/* A set of names in an object. Like a domain, it ignores case. What is no string is never in it. Adding returns false
 * if the name was there. */
bool rf_name_set_add(json_t *set, const json_t *name);
bool rf_name_set_has(const json_t *set, const json_t *name);

/* For the types: tells one problem as `VALUE WRONG; write for example 'EXAMPLE'`. */
void rf_setting_say(const struct rf_setting_check *check, const char *where, const json_t *value, const char *wrong,
                    const char *example);

/* For the types: reports a deprecated value as `VALUE WHY`. */
void rf_setting_deprecate(const struct rf_setting_check *check, const char *where, const json_t *value,
                          const char *why);

/* For the types: checks a part of a value by a type that has `wrong`. False if it is wrong. */
bool rf_setting_check_as(const struct rf_setting_check *check, const char *where, const json_t *value,
                         const struct rf_setting_type *type);

/* For the types: implementations of `read` and `schema` (setting_read.c). */
json_t *rf_setting_read_text(const struct rf_setting_type *type, const json_t *value);
json_t *rf_setting_read_boolean(const struct rf_recipe_setting *setting, const json_t *value);
json_t *rf_setting_read_integer(const struct rf_recipe_setting *setting, const json_t *value);
json_t *rf_setting_read_choice(const struct rf_recipe_setting *setting, const json_t *value);
json_t *rf_setting_text_schema(const struct rf_setting_type *type);

/* For the types: is this a host name of at least two labels (RFC 1123, 2.1)? */
bool rf_setting_is_name(const char *text);

/* What valid Kubernetes manifests expect in vain of the recipe, as an array of messages. The caller owns it. */
json_t *rf_manifests_warnings(const char *text);

extern const struct rf_setting_type rf_setting_text, rf_setting_email;  /* setting.c */
extern const struct rf_setting_type rf_setting_names, rf_setting_paths; /* setting_list.c */
extern const struct rf_setting_type rf_setting_accounts;                /* setting_accounts.c */
extern const struct rf_setting_type rf_setting_shares;                  /* setting_shares.c */
extern const struct rf_setting_type rf_setting_compose, rf_setting_stack, rf_setting_variables,
    rf_setting_url_path;                                                 /* setting_compose.c */
extern const struct rf_setting_type rf_setting_values, rf_setting_files; /* setting_files.c */
extern const struct rf_setting_type rf_setting_manifests;                /* setting_manifests.c */
