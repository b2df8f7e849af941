/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/values/spelling.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/yaml/lookalike.h"

#include <ctype.h>
#include <idn2.h>
#include <string.h>

#define SPACE " \t\r\n"
#define SEPARATORS " _-"
#define RAID "raid"

char *rf_spell_trimmed(const char *text)
{
    text += strspn(text, SPACE);
    size_t length = strlen(text);
    while (length && strchr(SPACE, text[length - 1]))
        length--;
    return rf_format("%.*s", (int)length, text);
}

static char *mapped(const char *text, int (*map)(int))
{
    char *copy = rf_strdup(text);
    for (char *c = copy; *c; c++)
        *c = (char)map((unsigned char)*c);
    return copy;
}

char *rf_spell_lower(const char *text)
{
    return mapped(text, tolower);
}

char *rf_spell_upper(const char *text)
{
    return mapped(text, toupper);
}

static bool is_ascii(const char *text)
{
    while (*text && isascii(*text))
        text++;
    return !*text;
}

char *rf_spell_host(const char *text)
{
    /* IDNA would silently drop or map some of these. */
    rf_autofree char *lookalike = rf_lookalike_note(text);
    char *ascii = NULL;
    const bool converted =
        !is_ascii(text) && !*lookalike && idn2_to_ascii_8z(text, &ascii, IDN2_NONTRANSITIONAL) == IDN2_OK;
    char *host = rf_spell_lower(converted ? ascii : text);
    idn2_free(ascii);
    const size_t length = strlen(host);
    if (length > 1 && host[length - 1] == '.')
        host[length - 1] = '\0';
    return host;
}

char *rf_spell_email(const char *text)
{
    const char *at = strrchr(text, '@');
    if (!at)
        return rf_strdup(text);
    const char *open = strchr(text, '<');
    const bool named = open && open < strchr(text, '@') && strcmp(at + strcspn(at, ">"), ">") == 0;
    const char *local = named ? open + 1 : text;
    rf_autofree char *written = rf_format("%.*s", (int)strlen(at + 1) - named, at + 1);
    rf_autofree char *domain = rf_spell_host(written);
    return rf_format("%.*s@%s", (int)(at - local), local, domain);
}

char *rf_spell_mac(const char *text)
{
    static const char *const shapes[] = {"xx-xx-xx-xx-xx-xx", "xxxx.xxxx.xxxx", "xxxx-xxxx-xxxx", "xxxxxxxxxxxx"};
    for (size_t i = 0; i < RF_COUNT(shapes); i++) {
        const char *shape = shapes[i], *at = text;
        char digits[13] = "", *digit = digits;
        for (; *shape && (*shape == 'x' ? isxdigit((unsigned char)*at) : *shape == *at); shape++, at++)
            if (*shape == 'x')
                *digit++ = (char)tolower((unsigned char)*at);
        if (!*shape && !*at)
            return rf_format("%.2s:%.2s:%.2s:%.2s:%.2s:%.2s", digits, digits + 2, digits + 4, digits + 6, digits + 8,
                             digits + 10);
    }
    return rf_strdup(text);
}

/* For the two-byte character at `text`; NULL if there is none. */
static const char *spelt_out(const char *text)
{
    static const struct {
        const char *letters, *ascii;
    } rows[] = {{"äÄæÆ", "ae"},  {"öÖøØœŒ", "oe"},      {"üÜ", "ue"}, {"ß", "ss"},         {"áàâãåąÁÀÂÃÅĄ", "a"},
                {"çćčÇĆČ", "c"}, {"éèêëęěÉÈÊËĘĚ", "e"}, {"ğĞ", "g"},  {"íìîïıÍÌÎÏİ", "i"}, {"łŁ", "l"},
                {"ñńňÑŃŇ", "n"}, {"óòôõÓÒÔÕ", "o"},     {"řŘ", "r"},  {"śšşŚŠŞ", "s"},     {"úùûůÚÙÛŮ", "u"},
                {"ýÿÝ", "y"},    {"źżžŹŻŽ", "z"}};
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        for (const char *letter = rows[i].letters; *letter; letter += 2)
            if (strncmp(letter, text, 2) == 0)
                return rows[i].ascii;
    return NULL;
}

char *rf_spell_ascii(const char *text)
{
    if (is_ascii(text))
        return NULL;
    rf_autofree char *ascii = rf_alloc(strlen(text) + 1);
    for (char *out = ascii; *text;) {
        if (isascii(*text)) {
            *out++ = (char)tolower(*text++);
            continue;
        }
        const char *letters = spelt_out(text);
        if (!letters)
            return NULL;
        out = stpcpy(out, letters);
        text += 2;
    }
    return RF_STEAL(ascii);
}

char *rf_spell_label(const char *label)
{
    if (strncmp(label, "xn--", 4) != 0)
        return rf_strdup(label);
    char *unicode = NULL;
    char *ascii = idn2_to_unicode_8z8z(label, &unicode, 0) == IDN2_OK ? rf_spell_ascii(unicode) : NULL;
    idn2_free(unicode);
    return ascii;
}

/* Alternately false and true. */
static const char *const booleans[] = {"false", "true", "no", "yes", "off", "on"};

bool rf_spell_boolean(const char *text, bool *ret_value)
{
    rf_autofree char *word = rf_spell_trimmed(text);
    for (size_t i = 0; i < RF_COUNT(booleans); i++)
        if (strcasecmp(word, booleans[i]) == 0) {
            *ret_value = i % 2;
            return true;
        }
    return false;
}

bool rf_spell_integer(const char *text, long long *ret_value)
{
    text += strspn(text, SPACE);
    const char *digits = text + (*text == '-' || *text == '+');
    const size_t count = strspn(digits, "0123456789");
    if (!count || digits[count + strspn(digits + count, SPACE)])
        return false;
    *ret_value = strtoll(text, NULL, 10);
    return true;
}

/* Separators may stand where the name has one, and between its letters and digits. */
static bool separable(const char *name, const char *at)
{
    return at > name &&
           (strchr(SEPARATORS, at[-1]) || !isdigit((unsigned char)at[-1]) != !isdigit((unsigned char)at[0]));
}

/* "1" of "raid1", as mdadm takes it; or NULL. */
static const char *level_number(const char *name)
{
    const size_t length = strlen(RAID);
    return strncmp(name, RAID, length) == 0 && isdigit((unsigned char)name[length]) ? name + length : NULL;
}

bool rf_spell_is_choice(const char *text, const char *name)
{
    rf_autofree char *word = rf_spell_trimmed(text);
    const char *rest = word;
    if (level_number(name) && strcmp(word, level_number(name)) == 0)
        return true;
    bool truth;
    if (strcmp(name, "never") == 0 && rf_spell_boolean(word, &truth))
        return !truth;
    for (const char *at = name; *at; at++) {
        if (strchr(SEPARATORS, *at))
            continue;
        rest += separable(name, at) ? strspn(rest, SEPARATORS) : 0;
        if (tolower((unsigned char)*rest++) != tolower((unsigned char)*at))
            return false;
    }
    return !*rest;
}

json_t *rf_schema_text(const char *regex)
{
    rf_autofree char *padded = rf_format("^\\s*(%.*s)\\s*$", (int)strlen(regex) - 2, regex + 1);
    return json_pack("{ss ss}", "type", "string", "pattern", padded);
}

static void append_choice(char **regex, const char *name)
{
    rf_append(regex, "%s", *regex ? "|" : "^");
    if (level_number(name))
        rf_append(regex, "%s|", level_number(name));
    for (const char *at = name; *at; at++) {
        if (strchr(SEPARATORS, *at))
            continue;
        rf_append(regex, "%s", separable(name, at) ? "[" SEPARATORS "]*" : "");
        if (isalpha((unsigned char)*at))
            rf_append(regex, "[%c%c]", toupper(*at), tolower(*at));
        else
            rf_append(regex, "%s%c", strchr("^$\\.*+?()[]{}|", *at) ? "\\" : "", *at);
    }
}

json_t *rf_schema_boolean(void)
{
    rf_autofree char *regex = NULL;
    for (size_t i = 0; i < RF_COUNT(booleans); i++)
        append_choice(&regex, booleans[i]);
    rf_append(&regex, "$");
    return json_pack("{s[{ss}o]}", "anyOf", "type", "boolean", rf_schema_text(regex));
}

json_t *rf_schema_integer(json_int_t min, json_int_t max)
{
    json_t *schema = rf_schema_text("^[+]?[0-9]+$");
    json_object_update_new(schema,
                           json_pack("{s[ss] sI sI}", "type", "integer", "string", "minimum", min, "maximum", max));
    return schema;
}

/* Editors complete the names from `enum`. */
json_t *rf_schema_choices(const json_t *names)
{
    rf_autofree char *regex = NULL;
    json_t *values = json_copy((json_t *)names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        long long number;
        append_choice(&regex, name);
        if (strcmp(name, "never") == 0) {
            rf_append(&regex, "|[Oo][Ff][Ff]|[Nn][Oo]");
            json_array_append(values, json_false());
        }
        if (rf_spell_integer(level_number(name) ? level_number(name) : name, &number))
            json_array_append_new(values, json_integer(number));
    }
    rf_append(&regex, "$");
    return json_pack("{s[{so}o]}", "anyOf", "enum", values, rf_schema_text(regex));
}

static json_t *or_type(json_t *schema, const char *name)
{
    json_t *types = json_object_get(schema, "type");
    if (json_is_array(types))
        json_array_append_new(types, json_string(name));
    else
        json_object_set_new(schema, "type", json_pack("[Os]", types, name));
    return schema;
}

json_t *rf_schema_or_empty(json_t *schema)
{
    return or_type(schema, "null");
}

json_t *rf_schema_or_single(json_t *schema)
{
    json_object_set(schema, "pattern", json_object_get(json_object_get(schema, "items"), "pattern"));
    return or_type(schema, "string");
}
