/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Applies a pattern to a text. */
#include "base/core/memory.h"
#include "profiles/schema/patterns.h"
#include "profiles/yaml/text.h"

#include <pthread.h>
#include <regex.h>
#include <string.h>

struct compiled {
    const char *source;
    regex_t regex;
    struct compiled *next;
};

/* Compiling takes a hundred times as long as matching, so each expression is kept. `source` is a constant. */
static bool matches(const char *source, const char *text)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct compiled *all;
    pthread_mutex_lock(&lock);
    struct compiled *one = all;
    while (one && one->source != source)
        one = one->next;
    if (!one) {
        one = rf_alloc(sizeof(*one));
        if (regcomp(&one->regex, source, REG_EXTENDED | REG_NOSUB))
            abort(); /* a mistake in a table; the tests try every row */
        one->source = source;
        one->next = all;
        all = one;
    }
    const bool match = regexec(&one->regex, text, 0, NULL, 0) == 0;
    pthread_mutex_unlock(&lock);
    return match;
}

static bool fits(const struct rf_pattern *pattern, const char *text)
{
    return strlen(text) <= pattern->max && matches(pattern->regex, text);
}

char *rf_pattern_check(const struct rf_pattern *pattern, const char *text)
{
    char *mistake = pattern->mistake ? pattern->mistake(text) : NULL;
    if (mistake)
        return mistake;
    for (const char *c = text; *c; c++)
        if ((unsigned char)*c < 0x20 || *c == 0x7F) /* double quotes let one write "\e" or "\n" */
            return rf_format("not a valid %s: it contains a control character", pattern->name);
    if (fits(pattern, text))
        return pattern->check ? pattern->check(text) : NULL;
    if (pattern->secret)
        return rf_format("not a valid %s; write %s", pattern->name, pattern->wants);
    rf_autofree char *shown = rf_shown(text), *ascii = rf_spell_ascii(shown);
    if (ascii && !pattern->external && fits(pattern, ascii))
        return rf_format("\"%s\" is not a valid %s: its letters must be a to z; write \"%s\"", shown, pattern->name,
                         ascii);
    return rf_format("\"%s\" is not a valid %s; write %s", shown, pattern->name, pattern->wants);
}

char *rf_pattern_read(const struct rf_pattern *pattern, const char *text, char **ret_wrong)
{
    rf_autofree char *wrong = rf_pattern_check(pattern, text);
    if (!wrong)
        return rf_strdup(text);
    rf_autosecret char *trimmed = rf_spell_trimmed(text);
    rf_autosecret char *canonical = (pattern->respell ? pattern->respell : rf_strdup)(trimmed);
    *ret_wrong = rf_pattern_check(pattern, canonical);
    return *ret_wrong ? NULL : RF_STEAL(canonical);
}

/* A serial number or MAC address of digits alone is a number to a YAML editor. */
static bool takes_digits(const struct rf_pattern *pattern)
{
    rf_autofree char *wrong = NULL, *text = rf_pattern_read(pattern, "525400123456", &wrong);
    return text != NULL;
}

json_t *rf_schema_pattern(const struct rf_pattern *pattern)
{
    json_t *schema = rf_schema_text(pattern->spellings ? pattern->spellings : pattern->regex);
    if (!pattern->respell) /* another spelling may be longer; so is a text with a final newline */
        json_object_set_new(schema, "maxLength", json_integer((json_int_t)pattern->max + 1));
    return takes_digits(pattern) ? json_pack("{s[o{ss}]}", "anyOf", schema, "type", "number") : schema;
}
