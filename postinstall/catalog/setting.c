/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Types of settings: the table, and those of one value. */
#include "postinstall/catalog/setting.h"

#include "base/core/guard.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/patterns.h"
#include "profiles/yaml/lookalike.h"
#include "profiles/yaml/suggest.h"
#include "profiles/yaml/text.h"

#include <ctype.h>
#include <string.h>
#include <uuid/uuid.h>

enum {
    LABEL_MAX = 63,   /* RFC 1035, 2.3.4 */
    NAME_MAX_ = 253,  /* RFC 1035, 2.3.4, without the root's dot and length bytes */
    NETBIOS_MAX = 15, /* MS-NBTE 2.2.1: 16 bytes, the last is the type */
    TEXT_MAX = 1024,
    LOCAL_MAX = 64, /* RFC 5321, 4.5.3.1.1 */
    SHA256_DIGITS = 64,
    CHOICES_MAX = 64,
};

static bool is_label(const char *text, size_t length)
{
    if (length == 0 || length > LABEL_MAX || text[0] == '-' || text[length - 1] == '-')
        return false;
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)text[i]) && text[i] != '-')
            return false;
    return true;
}

bool rf_setting_is_name(const char *text)
{
    size_t labels = 0;
    if (strlen(text) > NAME_MAX_)
        return false;
    for (;; text++) {
        size_t length = strcspn(text, ".");
        if (!is_label(text, length))
            return false;
        labels++;
        text += length;
        if (!*text)
            return labels >= 2;
    }
}

static const char *wrong_text(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || !*text || strlen(text) > TEXT_MAX)
        return "is not a string of 1 to 1024 bytes";
    for (; *text; text++)
        if (iscntrl((unsigned char)*text))
            return "contains a control character";
    return NULL;
}

/* The guest splits it by the shell's rules for quotes and backslashes. */
static const char *wrong_command(const json_t *value)
{
    const char *text = json_string_value(value);
    char quote = '\0';
    if (wrong_text(value))
        return wrong_text(value);
    if (!text[strspn(text, " '\"")])
        return "names no program";
    for (; *text; text++) {
        if (*text == '\\' && quote != '\'') {
            if (!*++text)
                return "ends in a backslash";
        } else if (*text == quote) {
            quote = '\0';
        } else if (!quote && strchr("'\"", *text)) {
            quote = *text;
        }
    }
    return quote ? "has a quote that is not closed" : NULL;
}

static const char *wrong_host(const json_t *value)
{
    const char *text = json_string_value(value);
    return text && rf_setting_is_name(text) ? NULL : "is not a fully qualified domain name";
}

static const char *wrong_realm(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || !rf_setting_is_name(text))
        return "is not a Kerberos realm";
    for (const char *c = text; *c; c++)
        if (islower((unsigned char)*c))
            return "must be in upper case";
    if (strlen(text) > 6 && strcmp(text + strlen(text) - 6, ".LOCAL") == 0)
        return "ends in .LOCAL, which is reserved for mDNS (RFC 6762); use a subdomain of the company's domain, or "
               ".INTERNAL";
    return NULL;
}

static const char *wrong_netbios(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || strlen(text) > NETBIOS_MAX || !is_label(text, strlen(text)))
        return "is not a NetBIOS name of 1 to 15 letters, digits and hyphens";
    return NULL;
}

static const char *wrong_boolean(const json_t *value)
{
    return json_is_boolean(value) ? NULL : "is neither true nor false";
}

/* RFC 5321, 4.1.2, without quoted local parts: nobody gives them to people. */
static const char *wrong_email(const json_t *value)
{
    static const char wrong[] = "is not an e-mail address";
    const char *text = json_string_value(value), *at = text ? strchr(text, '@') : NULL;
    if (!at || at == text || at - text > LOCAL_MAX || !rf_setting_is_name(at + 1))
        return wrong;
    for (const char *c = text; c < at; c++)
        if (!isascii(*c))
            return "is not an e-mail address: the letters before the @ must be a to z";
        else if (!isalnum((unsigned char)*c) && !strchr("!#$%&'*+/=?^_`{|}~.-", *c))
            return wrong;
    return text[0] == '.' || at[-1] == '.' || strstr(text, "..") ? wrong : NULL;
}

static const char *wrong_url(const json_t *value)
{
    const char *text = json_string_value(value);
    rf_autofree char *wrong = text ? rf_pattern_check(&rf_pattern_url, text) : NULL;
    return !text || wrong ? "is not a complete http or https URL" : NULL;
}

static const char *wrong_sha256(const json_t *value)
{
    const char *text = json_string_value(value);
    bool fine = text && strlen(text) == SHA256_DIGITS && strspn(text, "0123456789abcdef") == SHA256_DIGITS;
    return fine ? NULL : "is not a SHA-256 of 64 hexadecimal digits";
}

static void check_integer(const struct rf_setting_check *check, const json_t *value)
{
    const struct rf_recipe_setting *setting = check->setting;
    json_int_t number = json_integer_value(value);
    if (!json_is_integer(value)) {
        rf_autofree char *example = rf_format("%" JSON_INTEGER_FORMAT, setting->min);
        rf_setting_say(check, "", value, "is not an integer", example);
    } else if (number < setting->min || number > setting->max) {
        rf_autofree char *text =
            rf_format("%" JSON_INTEGER_FORMAT " is out of range; use %" JSON_INTEGER_FORMAT " to %" JSON_INTEGER_FORMAT,
                      number, setting->min, setting->max);
        check->problem(check->data, "", text);
    }
}

static void check_choice(const struct rf_setting_check *check, const json_t *value)
{
    const char *words[CHOICES_MAX], *text = json_string_value(value);
    rf_autofree char *all = NULL;
    size_t index, count = 0;
    json_t *word;
    json_array_foreach(check->setting->choices, index, word)
    {
        if (json_equal(word, value))
            return;
        rf_append(&all, "%s%s", all ? ", " : "", json_string_value(word));
        if (count < CHOICES_MAX)
            words[count++] = json_string_value(word);
    }
    const char *near = text ? rf_suggest_choice(text, words, count) : NULL;
    rf_autofree char *wrong = near ? rf_format("is not a valid choice; did you mean '%s'?", near)
                                   : rf_format("is not a valid choice; use %s", all);
    rf_setting_say(check, "", value, wrong, NULL);
}

/* What looks like a place: "{number}", "__PHONETO__". Its length; 0: none begins here. */
static size_t place_at(const char *text)
{
    static const char capitals[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    size_t braces = strcspn(text, "}"), word = strncmp(text, "__", 2) == 0 ? strspn(text + 2, capitals) : 0;
    if (*text == '{')
        return braces + (text[braces] == '}');
    return word && strncmp(text + 2 + word, "__", 2) == 0 ? word + 4 : 0;
}

static bool known_place(const json_t *places, const char *text, size_t length)
{
    size_t index;
    json_t *place;
    json_array_foreach(places, index, place)
    {
        if (json_string_length(place) == length && strncmp(json_string_value(place), text, length) == 0)
            return true;
    }
    return false;
}

/* Only a password that each user stores in the application is no secret in the profile. */
static bool has_credentials(const json_t *places, const char *url)
{
    const char *host = strstr(url, "://") + 3, *at = memchr(host, '@', strcspn(host, "/?#"));
    const char *colon = at ? memchr(host, ':', (size_t)(at - host)) : NULL;
    return at && !(colon && known_place(places, colon + 1, (size_t)(at - colon - 1)));
}

/* A telephone system's address. A place that is written wrongly would be sent as it stands, and the first who finds out is the one who
 * clicks on a number. */
static void check_dial(const struct rf_setting_check *check, const json_t *value)
{
    const char *text = json_string_value(value), *wrong = wrong_url(value);
    const json_t *places = check->setting->places;
    const char *number = json_string_value(json_array_get(places, 0));
    rf_autofree char *example = rf_format("https://pbx.firma.example/call?to=%s", number ? number : "{number}");
    if (wrong) {
        rf_setting_say(check, "", value, wrong, example);
        return;
    }
    if (has_credentials(places, text))
        rf_setting_deprecate(
            check, "", value,
            "contains a user name or password, but guest settings are not secret and the guest's users "
            "can read them; remove the credentials, and let the PBX admit this node by its address");
    if (number && !strstr(text, number)) {
        rf_autofree char *none = rf_format("lacks the placeholder %s for the number", number);
        rf_setting_say(check, "", value, none, example);
    }
    for (size_t length; *text; text += length ? length : 1) {
        length = place_at(text);
        if (!length || known_place(places, text, length))
            continue;
        rf_autofree char *unknown = rf_format("contains the unknown placeholder %.*s", (int)length, text);
        rf_setting_say(check, "", value, unknown, example);
    }
}

static char *deprecated_text(const char *text)
{
    return rf_lookalike_pasted(text, false);
}

static char *deprecated_host(const char *text)
{
    const char *dot = strrchr(text, '.'), *last = dot ? dot + 1 : text;
    if (!*last || last[strspn(last, "0123456789")])
        return NULL;
    return rf_strdup("is an IP address; write a DNS name that resolves to the node, such as 'cloud.firma.example'");
}

/* ISO 3166-1, and XK for Kosovo. */
static const char countries[] =
    "AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS BT BV BW BY "
    "BZ CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE EG EH ER ES ET FI FJ FK "
    "FM FO FR GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW GY HK HM HN HR HT HU ID IE IL IM IN IO IQ IR "
    "IS IT JE JM JO JP KE KG KH KI KM KN KP KR KW KY KZ LA LB LC LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK "
    "ML MM MN MO MP MQ MR MS MT MU MV MW MX MY MZ NA NC NE NF NG NI NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM "
    "PN PR PS PT PW PY QA RE RO RS RU RW SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF "
    "TG TH TJ TK TL TM TN TO TR TT TV TW TZ UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS XK YE YT ZA ZM ZW ";

static char *deprecated_country(const char *text)
{
    for (const char *code = countries; strlen(text) == 2 && *code; code += 3)
        if (strncmp(code, text, 2) == 0)
            return NULL;
    return rf_strdup("is not a two-letter country code (ISO 3166); for example 'DE' or 'GB'");
}

static json_t *boolean_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_schema_boolean();
}

static json_t *integer_schema(const struct rf_recipe_setting *setting)
{
    return rf_schema_integer(setting->min, setting->max);
}

static json_t *choice_schema(const struct rf_recipe_setting *setting)
{
    return rf_schema_choices(setting->choices);
}

static json_t *url_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_schema_pattern(&rf_pattern_url);
}

#define LABEL "[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?"

const struct rf_setting_type rf_setting_text = {
    .name = "text",
    .example = "some words",
    .wrong = wrong_text,
    .deprecated = deprecated_text,
};

static const struct rf_setting_type command = {
    .name = "command",
    .example = "libreoffice --calc",
    .wrong = wrong_command,
    .deprecated = deprecated_text,
};

const struct rf_setting_type rf_setting_email = {
    .name = "email",
    .example = "info@firma.example",
    .wrong = wrong_email,
    .respell = rf_spell_email,
    .spellings = "^[!-?A-~]{1,64}@" RF_SPELT_DOMAIN "$",
};

static const struct rf_setting_type boolean = {
    .name = "boolean",
    .example = "true",
    .wrong = wrong_boolean,
    .read = rf_setting_read_boolean,
    .schema = boolean_schema,
};

static const struct rf_setting_type choice = {
    .name = "choice",
    .check = check_choice,
    .read = rf_setting_read_choice,
    .schema = choice_schema,
};

/* Such settings were texts before this type existed, so other texts are only deprecated. */
static const struct rf_setting_type country = {
    .name = "country",
    .example = "DE",
    .wrong = wrong_text,
    .respell = rf_spell_upper,
    .deprecated = deprecated_country,
    .spellings = "^[A-Za-z]{2}$",
};

static const struct rf_setting_type dial = {
    .name = "dial",
    .wrong = wrong_url,
    .check = check_dial,
    .schema = url_schema,
};

static const struct rf_setting_type host = {
    .name = "host",
    .example = "cloud.firma.example",
    .wrong = wrong_host,
    .respell = rf_spell_host,
    .deprecated = deprecated_host,
    .spellings = "^(?![0-9.]+$)" RF_SPELT_DOMAIN "$",
};

static const struct rf_setting_type integer = {
    .name = "integer",
    .example = "42",
    .check = check_integer,
    .read = rf_setting_read_integer,
    .schema = integer_schema,
};

static const struct rf_setting_type netbios = {
    .name = "netbios",
    .example = "FIRMA",
    .wrong = wrong_netbios,
};

static const struct rf_setting_type realm = {
    .name = "realm",
    .example = "AD.FIRMA.EXAMPLE",
    .wrong = wrong_realm,
    .respell = rf_spell_upper,
    .spellings = "^" LABEL "([.]" LABEL ")+$",
};

static const struct rf_setting_type sha256 = {
    .name = "sha256",
    .example = "0d7c…, as sha256sum prints it",
    .wrong = wrong_sha256,
    .respell = rf_spell_lower,
    .spellings = "^[0-9A-Fa-f]{64}$",
};

static const char *wrong_uuid(const json_t *value)
{
    uuid_t parsed;
    return json_is_string(value) && uuid_parse(json_string_value(value), parsed) == 0 ? NULL : "is not a UUID";
}

static const struct rf_setting_type uuid = {
    .name = "uuid",
    .example = "7b10d7af-b932-4c66-b2c3-3996152ec465",
    .wrong = wrong_uuid,
    .spellings = "^[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$",
};

static const char *wrong_ipv4(const json_t *value)
{
    const char *text = json_string_value(value);
    const bool valid = text && rf_ip_family(text) == RF_IPV4 && !strchr(text, '/') && rf_ip_is_unicast(text);
    return valid ? NULL : "is not the IPv4 address of a host";
}

static const struct rf_setting_type ipv4 = {
    .name = "ipv4",
    .example = "192.168.178.5",
    .wrong = wrong_ipv4,
    .spellings = "^[0-9]{1,3}([.][0-9]{1,3}){3}$",
};

static const struct rf_setting_type url = {
    .name = "url",
    .example = "https://firma.example/x",
    .wrong = wrong_url,
    .schema = url_schema,
};

static const struct rf_setting_type *const types[] = {&boolean,
                                                      &country,
                                                      &rf_setting_email,
                                                      &host,
                                                      &integer,
                                                      &netbios,
                                                      &realm,
                                                      &sha256,
                                                      &rf_setting_text,
                                                      &url,
                                                      &uuid,
                                                      &choice,
                                                      &dial,
                                                      &rf_setting_names,
                                                      &rf_setting_paths,
                                                      &rf_setting_accounts,
                                                      &rf_setting_shares,
                                                      &rf_setting_compose,
                                                      &rf_setting_stack,
                                                      &rf_setting_variables,
                                                      &rf_setting_url_path,
                                                      &rf_setting_values,
                                                      &rf_setting_files,
                                                      &command,
                                                      &rf_setting_manifests,
                                                      &ipv4};

const struct rf_setting_type *rf_setting_type(const char *name)
{
    for (size_t i = 0; i < RF_COUNT(types); i++)
        if (strcmp(types[i]->name, name) == 0)
            return types[i];
    return NULL;
}

char *rf_setting_type_names(void)
{
    char *text = NULL;
    for (size_t i = 0; i < RF_COUNT(types); i++)
        rf_append(&text, "%s%s", text ? ", " : "", types[i]->name);
    return text;
}

static char *about(const json_t *value, const char *wrong)
{
    rf_autofree char *all = value ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    rf_autofree char *shown = all ? rf_shown(all) : NULL;
    return rf_format("%s %s", shown ? shown : "this", wrong);
}

void rf_setting_say(const struct rf_setting_check *check, const char *where, const json_t *value, const char *wrong,
                    const char *example)
{
    rf_autofree char *text = json_is_null(value) ? rf_strdup("has no value") : about(value, wrong);
    rf_autofree char *note = rf_lookalike_note(json_is_string(value) ? json_string_value(value) : "");
    if (json_is_object(value) && example && *example != '[')
        rf_append(&text, "; %s", RF_QUOTE_IT);
    else if (example)
        rf_append(&text, "; for example '%s'", example);
    rf_append(&text, "%s", note);
    check->problem(check->data, where, text);
}

void rf_setting_deprecate(const struct rf_setting_check *check, const char *where, const json_t *value, const char *why)
{
    rf_autofree char *text = check->deprecated ? about(value, why) : NULL;
    if (text)
        check->deprecated(check->data, where, text);
}

bool rf_setting_check_as(const struct rf_setting_check *check, const char *where, const json_t *value,
                         const struct rf_setting_type *type)
{
    const char *wrong = type->wrong(value);
    rf_autofree char *why = !wrong && type->deprecated ? type->deprecated(json_string_value(value)) : NULL;
    if (wrong)
        rf_setting_say(check, where, value, wrong, type->example);
    if (why)
        rf_setting_deprecate(check, where, value, why);
    return !wrong;
}

void rf_setting_check(const struct rf_setting_check *check, const json_t *value)
{
    const struct rf_setting_type *type = check->setting->type;
    if (json_is_null(value))
        check->problem(check->data, "", "has no value; set one or remove the key");
    else if (type->check)
        type->check(check, value);
    else
        rf_setting_check_as(check, "", value, type);
}

static void keep_first(void *data, const char *where, const char *text)
{
    char **kept = data;
    if (!*kept)
        *kept = rf_format("%s%s%s", where, *where ? ": " : "", text);
}

char *rf_setting_wrong(const struct rf_recipe_setting *setting, const json_t *value)
{
    char *first = NULL;
    rf_setting_check(&(struct rf_setting_check){.setting = setting, .problem = keep_first, .data = &first}, value);
    return first;
}
