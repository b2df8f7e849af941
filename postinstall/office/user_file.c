/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_file.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/catalog/setting.h"
#include "postinstall/office/rows.h"

#include <ctype.h>
#include <string.h>

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

enum { ACCOUNT_DISABLED = 2 }; /* in userAccountControl */

/* The keys of rows.h for each value, best first. */
static const char *const name_keys[] = {
    "samaccountname",        "uid",      "username",    "login", "loginname",         "logonname",
    "userlogonname",         "account",  "accountname", "user",  "benutzername",      "anmeldename",
    "benutzeranmeldename",   "benutzer", "kontoname",   "konto", "userprincipalname", "upn",
    "benutzerprinzipalname", NULL};
static const char *const given_keys[] = {"givenname", "given", "firstname", "vorname", "gn", NULL};
static const char *const surname_keys[] = {"surname", "sn", "lastname", "familyname", "nachname", "familienname", NULL};
static const char *const mail_keys[] = {"mail", "email", "emailaddress", "emailadresse", "mailadresse", NULL};
static const char *const group_keys[] = {"groups", "group", "memberof", "gruppen", "gruppe", "mitgliedvon", NULL};

static json_t *values_of(const json_t *fields, const char *const *keys)
{
    while (*keys && !json_object_get(fields, *keys))
        keys++;
    return json_object_get(fields, *keys);
}

static const char *first(const json_t *values)
{
    return json_string_value(json_array_get(values, 0));
}

static bool is_any(const char *text, const char *const *words)
{
    while (text && *words && strcasecmp(text, *words) != 0)
        words++;
    return text && *words;
}

static bool has_any(const json_t *values, const char *const *words)
{
    for (size_t i = 0; i < json_array_size(values); i++)
        if (is_any(json_string_value(json_array_get(values, i)), words))
            return true;
    return false;
}

/* The value of a distinguished name's first component (RFC 4514). */
static char *common_name(const char *dn)
{
    char *name = rf_alloc(strlen(dn) + 1), *out = name;
    for (const char *in = strchr(dn, '=') + 1; *in && *in != ','; in++) {
        if (in[0] == '\\' && isxdigit((unsigned char)in[1]) && isxdigit((unsigned char)in[2])) {
            *out++ = (char)strtoul((const char[]){in[1], in[2], '\0'}, NULL, 16);
            in += 2;
        } else {
            *out++ = in[0] == '\\' && in[1] ? *++in : *in;
        }
    }
    return name;
}

/* `groups` has each by its name in lower case. Every user is in Domain Users anyway. */
static void add_group(json_t *groups, const char *name)
{
    rf_autofree char *key = rf_spell_lower(name);
    if (*name && !is_any(name, WORDS("Domain Users", "Domänen-Benutzer", "DOMÄNEN-BENUTZER")))
        json_object_set_new(groups, key, json_string(name));
}

static void add_listed_groups(json_t *groups, const char *list)
{
    rf_autofree char *copy = rf_strdup(list);
    const bool distinguished = strncasecmp(list, "cn=", 3) == 0;
    for (char *rest = copy; rest;) {
        rf_autofree char *word = rf_spell_trimmed(strsep(&rest, distinguished ? ";|\n" : ",;|\n"));
        rf_autofree char *name = distinguished && strchr(word, '=') ? common_name(word) : NULL;
        add_group(groups, name ?: word);
    }
}

static json_t *list_of(json_t *groups)
{
    json_t *list = json_array();
    for (void *at = json_object_iter(groups); at; at = json_object_iter_next(groups, at))
        json_array_append(list, json_object_iter_value(at));
    return list;
}

json_t *rf_user_checked(const json_t *user, rf_error **err)
{
    const struct rf_recipe_setting setting = {.type = rf_setting_type("accounts")};
    rf_autojson json_t *given = json_pack("[o]", json_deep_copy(user)), *groups = json_object();
    if (rf_json_string(user, "groups")) {
        add_listed_groups(groups, rf_json_string(user, "groups"));
        json_object_set_new(json_array_get(given, 0), "groups", list_of(groups));
    }
    rf_autojson json_t *read = given ? rf_setting_read(&setting, given) : NULL;
    rf_autofree char *wrong = read ? rf_setting_wrong(&setting, read) : rf_strdup("the user's details are not UTF-8");
    if (!wrong)
        return json_incref(json_array_get(read, 0));
    rf_fail(err, RF_USAGE, "%s", wrong + (strncmp(wrong, "[0].", 4) == 0 ? 4 : 0));
    return NULL;
}

/* A member's distinguished or account name, for comparison. */
static char *member_key(const char *member)
{
    rf_autofree char *lower = rf_spell_lower(member ?: "");
    return rf_replace(lower, ", ", ",");
}

/* {MEMBER: groups}, because OpenLDAP lists memberships only in the groups' entries. */
static json_t *memberships_of(const json_t *records)
{
    json_t *memberships = json_object();
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *fields = json_object_get(json_array_get(records, i), "fields");
        const json_t *members = values_of(fields, WORDS("member", "uniquemember", "memberuid"));
        for (size_t j = 0; j < json_array_size(members); j++) {
            rf_autofree char *key = member_key(json_string_value(json_array_get(members, j)));
            if (!json_object_get(memberships, key))
                json_object_set_new(memberships, key, json_object());
            add_group(json_object_get(memberships, key), first(json_object_get(fields, "cn")) ?: "");
        }
    }
    return memberships;
}

static json_t *groups_of(const json_t *fields, const char *name, const json_t *memberships)
{
    rf_autofree char *by_name = member_key(name), *by_dn = member_key(first(json_object_get(fields, "dn")));
    rf_autojson json_t *groups = json_object();
    const json_t *lists = values_of(fields, group_keys);
    for (size_t i = 0; i < json_array_size(lists); i++)
        add_listed_groups(groups, json_string_value(json_array_get(lists, i)));
    json_object_update(groups, json_object_get(memberships, by_name));
    json_object_update(groups, json_object_get(memberships, by_dn));
    return json_object_size(groups) ? list_of(groups) : NULL;
}

/* Beside "Vorname", a German table's "Name" is the surname. */
static json_t *surnames_of(const json_t *fields)
{
    return values_of(fields, surname_keys)
               ?: json_object_get(fields, "vorname") ? json_object_get(fields, "name")
                                                     : NULL;
}

static json_t *names_of(const json_t *fields)
{
    json_t *plain = json_object_get(fields, "name");
    return values_of(fields, name_keys) ?: plain == surnames_of(fields) || json_object_get(fields, "dn") ? NULL : plain;
}

/* Without the domain of "DOMAIN\name" or "name@domain". */
static char *account_name(const json_t *fields)
{
    const char *name = first(names_of(fields)) ?: "", *slash = strchr(name, '\\');
    name = slash ? slash + 1 : name;
    rf_autofree char *bare = rf_format("%.*s", (int)strcspn(name, "@"), name);
    return rf_spell_lower(bare);
}

static bool is_person(const json_t *fields)
{
    const json_t *classes = json_object_get(fields, "objectclass");
    if (!json_array_size(classes))
        return names_of(fields);
    return has_any(classes, WORDS("user", "person", "inetOrgPerson", "posixAccount", "OpenLDAPperson")) &&
           !has_any(classes, WORDS("computer", "contact"));
}

static const char *why_skipped(const json_t *fields, const char *name)
{
    const long control = strtol(first(json_object_get(fields, "useraccountcontrol")) ?: "", NULL, 0);
    const char *const *yes = WORDS("true", "wahr", "yes", "ja", "1", "x");
    if (is_any(name, WORDS("administrator", "guest", "gast", "krbtgt", "defaultaccount")) ||
        has_any(json_object_get(fields, "iscriticalsystemobject"), yes))
        return "a built-in account";
    if ((control & ACCOUNT_DISABLED) ||
        has_any(values_of(fields, WORDS("disabled", "deaktiviert", "nsaccountlock", "blockcredential")), yes) ||
        has_any(values_of(fields, WORDS("enabled", "accountenabled", "active", "aktiv", "aktiviert")),
                WORDS("false", "falsch", "no", "nein", "0")))
        return "disabled";
    return NULL;
}

struct reading {
    json_t *result, *memberships, *seen; /* the last has each name's line */
};

RF_PRINTF(4, 5)
static void report(const struct reading *reading, const char *list, const json_t *record, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *message = rf_format_list(format, arguments);
    va_end(arguments);
    json_array_append_new(
        json_object_get(reading->result, list),
        json_pack("{s:O,s:s}", "line", json_object_get(record, "line"), "message", rf_printable(message)));
}

static json_t *user_of(const struct reading *reading, const json_t *record, const char *name, rf_error **err)
{
    const json_t *fields = json_object_get(record, "fields");
    const char *change = first(json_object_get(fields, "changetype"));
    rf_autojson json_t *user =
        json_pack("{s:s,s:s*,s:s*,s:s*,s:o*}", "name", name, "given", first(values_of(fields, given_keys)), "surname",
                  first(surnames_of(fields)), "mail", first(values_of(fields, mail_keys)), "groups",
                  groups_of(fields, name, reading->memberships));
    if (rf_json_string(record, "problem"))
        rf_fail(err, RF_BAD_PROFILE, "%s", rf_json_string(record, "problem"));
    else if (change && strcasecmp(change, "add") != 0)
        rf_fail(err, RF_BAD_PROFILE, "this is a change (changetype: %s), not an exported user", change);
    else if (!*name)
        rf_fail(err, RF_BAD_PROFILE, "the account name is missing");
    else if (json_object_get(reading->seen, name))
        rf_fail(err, RF_BAD_PROFILE, "'%s' is already in line %lld", name, rf_json_integer(reading->seen, name, 0));
    else if (strstr(first(values_of(fields, group_keys)) ?: "", "ADPropertyValueCollection"))
        rf_fail(err, RF_BAD_PROFILE, "PowerShell did not export the groups; join them: $_.MemberOf -join ';'");
    else
        return rf_user_checked(user, err);
    return NULL;
}

static void add_user(const struct reading *reading, const json_t *record)
{
    const json_t *fields = json_object_get(record, "fields");
    rf_autofree char *name = account_name(fields);
    rf_autoerror rf_error *error = NULL;
    if (why_skipped(fields, name)) {
        report(reading, "skipped", record, "%s is %s", name, why_skipped(fields, name));
        return;
    }
    json_t *user = user_of(reading, record, name, &error);
    rf_autofree char *why = rf_error_text(error);
    if (!user) {
        report(reading, "problems", record, "%s", why);
        return;
    }
    json_array_append_new(json_object_get(reading->result, "users"), user);
    json_array_append(json_object_get(reading->result, "lines"), json_object_get(record, "line"));
    json_object_set(reading->seen, name, json_object_get(record, "line"));
}

json_t *rf_user_file_read(const char *bytes, size_t size, rf_error **err)
{
    rf_autofree char *text = rf_rows_text(bytes, size, err);
    if (!text)
        return NULL;
    rf_autojson json_t *records = (rf_rows_are_ldif(text) ? rf_rows_of_ldif : rf_rows_of_csv)(text, err);
    if (!records)
        return NULL;
    rf_autojson json_t *result = json_pack("{s:[],s:[],s:[],s:[]}", "users", "lines", "problems", "skipped");
    rf_autojson json_t *memberships = memberships_of(records), *seen = json_object();
    size_t persons = 0;
    for (size_t i = 0; i < json_array_size(records); i++)
        if (is_person(json_object_get(json_array_get(records, i), "fields")) && ++persons <= RF_USER_FILE_USERS)
            add_user(&(struct reading){result, memberships, seen}, json_array_get(records, i));
    if (persons > RF_USER_FILE_USERS)
        rf_fail(err, RF_BAD_PROFILE, "there are more than %d users; split the file", RF_USER_FILE_USERS);
    else if (!persons)
        rf_fail(err, RF_BAD_PROFILE,
                "no users found: the first row of a table needs a column for the account name, such as Username, "
                "SamAccountName or Benutzername, and LDIF needs persons");
    else
        return RF_STEAL(result);
    return NULL;
}
