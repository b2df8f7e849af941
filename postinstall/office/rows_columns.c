/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/rows_columns.h"

#include "base/core/memory.h"
#include "profiles/values/spelling.h"

#include <ctype.h>
#include <string.h>

enum { NAMED_MAX = 100 };

#define ID_KEYS "userid|loginid|logonid|benutzerid|benutzerkennung"

/* Titles are compared by their letters and digits. */
static const struct meaning {
    unsigned roles;
    enum rf_column_rank rank;
    const char *keys;
} meanings[] = {
    {RF_COLUMN_NAME | RF_COLUMN_GROUP_NAME, RF_RANK_EXACT, "samaccountname"},
    {RF_COLUMN_NAME, RF_RANK_FIRST,
     "prewindows2000logonname|logonnameprewindows2000|userlogonnameprewindows2000|präwindows2000anmeldename|"
     "anmeldenamepräwindows2000|benutzeranmeldenamepräwindows2000"},
    {RF_COLUMN_NAME, RF_RANK_EXACT,
     "username|login|loginname|logonname|userlogonname|userlogin|accountname|benutzername|nutzername|anmeldename|"
     "benutzeranmeldename|kontoname"},
    {RF_COLUMN_NAME, RF_RANK_USUAL, "uid|" ID_KEYS},
    {RF_COLUMN_NAME, RF_RANK_PRINCIPAL, "userprincipalname|upn|benutzerprinzipalname"},
    {RF_COLUMN_NAME, RF_RANK_VAGUE, "user|account|benutzer|konto|benutzerkonto"},
    {RF_COLUMN_GIVEN, RF_RANK_USUAL, "givenname|given|gn|firstname|forename|namegivenname|vorname|vornamen"},
    {RF_COLUMN_SURNAME, RF_RANK_USUAL, "surname|sn|lastname|familyname|namefamilyname|nachname|familienname|zuname"},
    {RF_COLUMN_DISPLAY, RF_RANK_USUAL, "displayname|anzeigename"},
    {RF_COLUMN_DISPLAY, RF_RANK_PRINCIPAL, "fullname|namefullname|realname|vollständigername|vollername"},
    {RF_COLUMN_DISPLAY | RF_COLUMN_GROUP_NAME, RF_RANK_VAGUE, "cn"},
    {RF_COLUMN_ANY_NAME, RF_RANK_VAGUE, "name"},
    {RF_COLUMN_MAIL, RF_RANK_EXACT,
     "mailprimaryaddress|primaryemail|primaryemailaddress|primarysmtpaddress|primäreemailadresse"},
    {RF_COLUMN_MAIL, RF_RANK_USUAL, "mail|email|emailaddress|mailaddress|emailadresse|mailadresse"},
    {RF_COLUMN_PROXIES, RF_RANK_USUAL, "proxyaddresses|emailaddresses|proxyadressen"},
    {RF_COLUMN_GROUPS, RF_RANK_USUAL,
     "groups|group|groupname|groupnames|memberof|ismemberof|groupmembership|groupmemberships|securitygroups|"
     "primarygroup|gruppen|gruppe|gruppenname|mitgliedvon|gruppenmitgliedschaften|primäregruppe"},
    {RF_COLUMN_ENABLED, RF_RANK_USUAL, "enabled|active|activated|aktiv|aktiviert"},
    {RF_COLUMN_DISABLED, RF_RANK_USUAL,
     "disabled|deactivated|inactive|locked|blocked|suspended|archived|deleted|expired|terminated|nsaccountlock|"
     "logindisabled|dspwpaccountdisabled|msdsuseraccountdisabled|blockcredential|blocksignin|signinblocked|newstatus|"
     "deaktiviert|inaktiv|gesperrt|blockiert|archiviert|gelöscht|ausgeschieden|anmeldeinformationenblockieren|"
     "anmeldungblockieren|anmeldungblockiert"},
    {RF_COLUMN_STATUS, RF_RANK_USUAL,
     "status|signinstatus|employmentstatus|employeestatus|inetuserstatus|zimbraaccountstatus|anmeldestatus"},
    {RF_COLUMN_REMOVED, RF_RANK_USUAL,
     "softdeletiontimestamp|deleteddatetime|deletiontimestamp|pwdaccountlockedtime|"
     "zeitstempeldesvorläufigenlöschens|zeitstempelfürvorläufigeslöschen"},
    {RF_COLUMN_CONTROL, RF_RANK_USUAL, "useraccountcontrol"},
    {RF_COLUMN_SAMBA_FLAGS, RF_RANK_USUAL, "sambaacctflags"},
    {RF_COLUMN_KDC_FLAGS, RF_RANK_USUAL, "krb5kdcflags"},
    {RF_COLUMN_EXPIRES, RF_RANK_USUAL,
     "expires|expiry|expirydate|expiration|expirationdate|validuntil|enddate|terminationdate|leavingdate|"
     "employeeleavedatetime|krb5validend|krbprincipalexpiration|loginexpirationtime|pwdendtime|ablaufdatum|gültigbis|"
     "austritt|austrittsdatum"},
    {RF_COLUMN_EXPIRES_DAYS, RF_RANK_USUAL, "shadowexpire"},
    {RF_COLUMN_EXPIRES_SECONDS, RF_RANK_USUAL, "sambakickofftime"},
    {RF_COLUMN_SYSTEM, RF_RANK_USUAL, "iscriticalsystemobject"},
    {RF_COLUMN_TYPE, RF_RANK_USUAL,
     "type|typ|membertype|usertype|benutzertyp|objecttype|mailboxtype|postfachtyp|recipienttype|empfängertyp|"
     "recipienttypedetails|msexchrecipienttypedetails|"
     "univentionobjecttype|univentionobjectflag|objectflag"},
    {RF_COLUMN_DN, RF_RANK_USUAL, "dn|distinguishedname"},
    {RF_COLUMN_CLASS, RF_RANK_USUAL, "objectclass"},
    {RF_COLUMN_CHANGE, RF_RANK_USUAL, "changetype|replace|delete"},
    {RF_COLUMN_MEMBERS, RF_RANK_USUAL, "member|members|uniquemember|memberuid"},
    {RF_COLUMN_GID, RF_RANK_USUAL, "gidnumber"},
    {RF_COLUMN_SID, RF_RANK_USUAL, "objectsid|sambasid|sid|primarygrouptoken|relativeid|sambarid"},
    {RF_COLUMN_PRIMARY, RF_RANK_USUAL, "primarygroupid|sambaprimarygroupsid"},
    {RF_COLUMN_GROUP_TYPE, RF_RANK_USUAL, "grouptype|univentiongrouptype|groupcategory"},
    {RF_COLUMN_SERVICE, RF_RANK_USUAL, "serviceprincipalname|serviceprincipalnames"},
};

/* `kind` has the roles that are reported under this name. */
static const struct value {
    const char *name;
    unsigned role, kind;
} values[] = {
    {"name", RF_COLUMN_NAME, RF_COLUMN_NAME},
    {"given", RF_COLUMN_GIVEN, RF_COLUMN_GIVEN},
    {"surname", RF_COLUMN_SURNAME, RF_COLUMN_SURNAME},
    {"display", RF_COLUMN_DISPLAY, RF_COLUMN_DISPLAY},
    {"mail", RF_COLUMN_MAIL, RF_COLUMN_MAIL | RF_COLUMN_PROXIES},
    {"groups", RF_COLUMN_GROUPS,
     RF_COLUMN_GROUPS | RF_COLUMN_GROUP_NAME | RF_COLUMN_MEMBERS | RF_COLUMN_GID | RF_COLUMN_PRIMARY},
    {"enabled", RF_COLUMN_ENABLED, RF_COLUMN_ENABLED | RF_COLUMN_STATUS},
    {"disabled", RF_COLUMN_DISABLED,
     RF_COLUMN_DISABLED | RF_COLUMN_REMOVED | RF_COLUMN_CONTROL | RF_COLUMN_SAMBA_FLAGS | RF_COLUMN_KDC_FLAGS},
    {"expires", RF_COLUMN_EXPIRES, RF_COLUMN_EXPIRES | RF_COLUMN_EXPIRES_DAYS | RF_COLUMN_EXPIRES_SECONDS},
    {"ignore", 0, 0},
};

const char *rf_columns_value(unsigned role)
{
    for (size_t i = 0; i < RF_COUNT(values); i++)
        if (values[i].kind & role)
            return values[i].name;
    return "type";
}

/* Of the title up to the first of the characters `ends`. */
static char *key_of(const char *title, const char *ends)
{
    char *key = rf_alloc(strlen(title) + 1), *out = key;
    for (; *title && !strchr(ends, *title); title++) {
        if (strncmp(title, "\u00A0", 2) == 0)
            title++;
        else if (!isascii(*title) || isalnum((unsigned char)*title))
            *out++ = (char)tolower((unsigned char)*title);
    }
    return key;
}

static struct meaning look_up(const char *key, unsigned roles)
{
    for (size_t i = 0; i < RF_COUNT(meanings); i++)
        if (meanings[i].roles & roles && rf_rows_is_any(key, meanings[i].keys))
            return meanings[i];
    return (struct meaning){0};
}

/* Also knows "IsActive", "Account expires" and "Group 2". */
static struct meaning meaning_of_part(const char *title, const char *ends)
{
    static const char *const prefixes[] = {"is", "ist", "account", "user", "konto", "benutzer"};
    rf_autofree char *key = key_of(title, ends);
    struct meaning found = look_up(key, ~0U);
    for (size_t i = 0; !found.roles && i < RF_COUNT(prefixes); i++)
        if (rf_starts_with(key, prefixes[i]))
            found = look_up(key + strlen(prefixes[i]), RF_COLUMNS_STATE);
    for (size_t length = strlen(key); length && isdigit((unsigned char)key[length - 1]);)
        key[--length] = '\0';
    return found.roles ? found : look_up(key, RF_COLUMN_GROUPS);
}

/* Whether all remarks in brackets only say how to fill in the column. Any other may change what it means. */
static bool has_plain_remarks(const char *title, const char *brackets)
{
    for (const char *at = title; (at = strpbrk(at, brackets)); at++) {
        rf_autofree char *key = key_of(at, "])");
        if (!rf_rows_is_any(key, "required|optional|readonly|uploadonly|erforderlich|pflicht|pflichtfeld|yesno|yn|"
                                 "truefalse|janein|jn|ttmmjjjj|yyyymmdd"))
            return false;
    }
    return true;
}

/* Entra writes "Label [attribute] Required", Google "Label [Required]", and people "Label (remark)". Sets `plain` if
 * the meaning is in doubt. */
static struct meaning meaning_of(const char *title, unsigned *plain)
{
    const struct meaning whole = meaning_of_part(title, "");
    if (whole.roles || !strpbrk(title, "[("))
        return whole;
    const char *bracket = strchr(title, '[');
    const struct meaning label = meaning_of_part(title, "[(");
    const struct meaning attribute = meaning_of_part(bracket && islower((unsigned char)bracket[1]) ? bracket : "", "]");
    if (attribute.roles && attribute.roles != RF_COLUMN_ENABLED)
        return attribute;
    /* In Entra's template, [accountEnabled] answers "Block sign in", so only the label tells what "yes" means. */
    const bool understood = !attribute.roles || label.roles & (RF_COLUMN_ENABLED | RF_COLUMN_DISABLED);
    if (understood && has_plain_remarks(title, attribute.roles ? "(" : "[("))
        return label;
    *plain = attribute.roles ?: label.roles;
    return (struct meaning){0};
}

static bool contains_any(const char *key, const char *stems)
{
    rf_autofree char *copy = rf_strdup(stems);
    for (char *rest = copy; rest;)
        if (strstr(key, strsep(&rest, "|")))
            return true;
    return false;
}

/* The key between "^" and "$", without the words that only look like "active". */
static char *hint_key(const char *title)
{
    static const char *const lookalikes[] = {"activedirectory", "activesync", "interactive", "interaktiv", "aktivität"};
    rf_autofree char *bare = key_of(title, "");
    char *key = rf_format("^%s$", bare);
    for (size_t i = 0; i < RF_COUNT(lookalikes); i++) {
        rf_autofree char *before = key;
        key = rf_replace(before, lookalikes[i], "^");
    }
    return key;
}

/* The only sign that someone has left may be in a column without a role. A hint never decides: it makes the import
 * ask. `ignored` has the roles that --columns took away. */
static void set_hints(struct rf_column *column, unsigned ignored)
{
    static const struct {
        const char *stems;
        unsigned hints;
        bool telling;
    } titles[] = {
        {"lockout|lockedout|unlock|shadow", 0, false}, /* temporary, or a policy */
        {"locked|disabled|suspended|deleted|gesperrt|deaktiv|deactiv|inaktiv|inactiv|gelöscht|ausgetreten|austritt|"
         "ausgeschieden|ehemalig|gekündigt|terminated|retired|leaver|bloquer|bloquear|blokkeren|geblokkeerd|blocca",
         RF_COLUMN_DISABLED | RF_COLUMN_EXPIRES, true},
        {"lock|bloq|disab|suspen|sperr|archived|archiviert|expir|ablauf|terminat|kündig|exit|leav|left|resign|"
         "departure|departed|^former|^isformer|offboard",
         RF_COLUMN_DISABLED | RF_COLUMN_EXPIRES, false},
        {"aktiv|active|actif|^enabled|^employed|^isemployed|stillemployed|currentlyemployed|^beschäftigt|^angestellt",
         RF_COLUMN_ENABLED, false},
    };
    const unsigned either = RF_COLUMN_ENABLED | RF_COLUMN_DISABLED;
    rf_autofree char *key = hint_key(column->title);
    column->hints = (ignored | column->plain) & (RF_COLUMNS_STATE | RF_COLUMN_SYSTEM | RF_COLUMN_TYPE);
    column->hints |= column->plain & either ? either : 0;
    column->telling = column->hints;
    if (column->hints || (contains_any(key, "passw|kennwort|pwd") && !strstr(key, "account")))
        return;
    column->hints = RF_COLUMN_STATUS;
    for (size_t i = 0; i < RF_COUNT(titles); i++)
        if (contains_any(key, titles[i].stems)) {
            column->hints |= titles[i].hints;
            column->telling = titles[i].telling;
            break;
        }
    if (column->hints == RF_COLUMN_STATUS && contains_any(key, "signin|login|logon|anmeld") &&
        contains_any(key, "allow|permit|enabled|^can|erlaub|zugelassen") && !contains_any(key, "disallow|not|nicht"))
        column->hints |= RF_COLUMN_ENABLED;
    if (contains_any(key, "end|bis|until|lastday|lastworking|letzterarbeitstag") && !strstr(key, "lockout") &&
        !strstr(key, "shadow"))
        column->hints |= RF_COLUMN_EXPIRES;
    column->telling |= column->hints & RF_COLUMN_EXPIRES && contains_any(key, "date$|^date|datum");
}

static enum rf_column_sign sign_of(const char *key, unsigned roles)
{
    if (rf_rows_is_any(key, "userpassword"))
        return RF_SIGN_LOCK;
    if (roles & RF_COLUMN_DN ||
        rf_rows_is_any(
            key, "ou|oupath|orgunit|orgunitpath|organizationalunit|organisationseinheit|canonicalname|parentcontainer"))
        return RF_SIGN_FOLDER;
    return roles & (RF_COLUMN_NAME | RF_COLUMN_MAIL) ? RF_SIGN_GUEST : RF_SIGN_NONE;
}

static const struct value *value_named(const char *name)
{
    for (size_t i = 0; i < RF_COUNT(values); i++)
        if (strcasecmp(name, values[i].name) == 0)
            return &values[i];
    return NULL;
}

json_t *rf_columns_parse(const char *list, rf_error **err)
{
    rf_autojson json_t *named = json_array();
    rf_autofree char *copy = rf_strdup(list);
    unsigned seen = 0;
    for (char *rest = copy; rest;) {
        char *column = strsep(&rest, ",");
        rf_autofree char *name = rf_spell_trimmed(strsep(&column, "=")), *title = rf_spell_trimmed(column ?: "");
        const struct value *value = value_named(name);
        json_t *entry = value && *title ? json_pack("{s:s,s:s}", "value", value->name, "column", title) : NULL;
        if (json_array_append_new(named, entry) < 0 || json_array_size(named) > NAMED_MAX) {
            rf_fail(err, RF_USAGE,
                    "--columns takes VALUE=COLUMN,... where VALUE is name, given, surname, display, mail, groups, "
                    "enabled, disabled, expires or ignore");
            return NULL;
        }
        if (value->role & seen & RF_COLUMNS_SINGLE) {
            rf_fail(err, RF_USAGE, "--columns names two columns for %s", value->name);
            return NULL;
        }
        seen |= value->role;
    }
    return RF_STEAL(named);
}

static bool is_number(const char *text)
{
    return !text[strspn(text, "0123456789")];
}

static bool is_meant(const json_t *entry, const char *title, size_t number)
{
    const char *wanted = rf_json_string(entry, "column");
    if (is_number(wanted))
        return strtoul(wanted, NULL, 10) == number;
    rf_autofree char *key = key_of(wanted, ""), *whole = key_of(title, ""), *label = key_of(title, "[");
    return *key && (strcmp(key, whole) == 0 || strcmp(key, label) == 0);
}

void rf_columns_identify(const struct rf_rows *rows, struct rf_column *column, size_t number)
{
    const unsigned address = RF_COLUMN_NAME | RF_COLUMN_MAIL;
    const struct meaning meaning = meaning_of(column->title, &column->plain);
    unsigned own = meaning.roles & ~(rows->ldif ? 0U : RF_COLUMN_CHANGE), named = 0;
    for (size_t i = 0; i < json_array_size(rows->named); i++) {
        const json_t *entry = json_array_get(rows->named, i);
        const struct value *value = value_named(rf_json_string(entry, "value"));
        /* A named column replaces the detected ones, except that no sign of a disabled account is dropped. */
        own &= ~(value->kind & RF_COLUMNS_PERSON);
        if (!is_meant(entry, column->title, number))
            continue;
        own &= !value->role ? 0 : RF_COLUMNS_STRUCTURE | (value->role & address ? address : 0);
        named |= value->role;
        column->named = true;
        column->ignored = !named;
    }
    rf_autofree char *key = key_of(column->title, "[(");
    column->sign = sign_of(key, meaning.roles | column->plain);
    column->is_rid = rf_rows_is_any(key, "relativeid|sambarid");
    column->reversed = (meaning.roles & RF_COLUMN_ENABLED && named & RF_COLUMN_DISABLED) ||
                       (meaning.roles & RF_COLUMN_DISABLED && named & RF_COLUMN_ENABLED);
    column->or_id = rf_rows_is_any(key, ID_KEYS);
    column->roles = own | named | (rows->ldif && strcmp(key, "uid") == 0 ? RF_COLUMN_UID : 0);
    column->rank = meaning.rank;
    if (!column->roles && !(meaning.roles & (RF_COLUMNS_PERSON | RF_COLUMNS_STRUCTURE)))
        set_hints(column, meaning.roles);
}

int rf_columns_check_named(const struct rf_rows *rows, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(rows->named); i++) {
        const json_t *entry = json_array_get(rows->named, i);
        const char *wanted = rf_json_string(entry, "column");
        size_t found = 0;
        for (size_t j = 0; j < rows->column_count; j++)
            found += is_meant(entry, rows->columns[j].title, j + 1);
        rf_autofree char *titles = found ? NULL : rf_columns_titles(rows);
        if (!found)
            return rf_rows_refuse(err, "there is no column '%s'; the columns are %s", wanted, titles);
        if (found > 1 && value_named(rf_json_string(entry, "value"))->role & RF_COLUMNS_SINGLE)
            return rf_rows_refuse(err, "%zu columns are called '%s'; give --columns the number of one", found, wanted);
    }
    return 0;
}

bool rf_columns_numbered(const struct rf_rows *rows)
{
    for (size_t i = 0; i < json_array_size(rows->named); i++) {
        const json_t *entry = json_array_get(rows->named, i);
        if (rf_json_is(entry, "value", "name"))
            return is_number(rf_json_string(entry, "column"));
    }
    return false;
}

char *rf_columns_argument(const struct rf_column *column)
{
    char *argument = rf_strdup(column->title);
    for (char *at = argument; (at = strpbrk(at, ",'"));)
        *at = ' ';
    return argument;
}

char *rf_columns_titles(const struct rf_rows *rows)
{
    char *titles = rf_strdup("");
    for (size_t i = 0; i < rows->column_count; i++)
        rf_append(&titles, "%s'%s'", i ? ", " : "", rows->columns[i].title);
    return titles;
}
