/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/rows.h"

#include "base/core/memory.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/encoding.h"

#include <ctype.h>
#include <iconv.h>
#include <string.h>

static bool is_utf8(const char *text)
{
    rf_autojson json_t *string = json_string(text);
    return string;
}

static char *convert(const char *text, const char *code_page)
{
    size_t left = strlen(text), space = 3 * left;
    rf_autofree char *converted = rf_alloc(space + 1);
    char *in = (char *)text, *out = converted;
    iconv_t converter = iconv_open("UTF-8", code_page);
    if (converter == (iconv_t)-1)
        return NULL;
    const bool whole = iconv(converter, &in, &left, &out, &space) != (size_t)-1;
    iconv_close(converter);
    return whole ? RF_STEAL(converted) : NULL;
}

/* In a wrong code page, letters turn into signs, or into capitals within a word. */
static long plausibility(const char *text)
{
    long score = 0;
    for (const char *at = text; *at; at++) {
        const char letter[] = {at[0], at[1], '\0'};
        const bool within = at > text && islower((unsigned char)at[-1]);
        if ((unsigned char)*at < 0xC0)
            continue;
        if (strstr("äöüßé", letter) || (strncmp(at, "’", 3) == 0 && isupper((unsigned char)at[3])))
            score += 2;
        else if (strstr("àáâãåæçèêëíîïñóôõøúšž", letter) || (!within && strstr("ÄÖÜÉÁÅØÇŠŽ", letter)))
            score++;
    }
    return score;
}

/* Those of Excel's "CSV", "CSV (MS-DOS)" and "CSV (Macintosh)". The first wins unless another is clearly better. */
static char *from_code_page(const char *text)
{
    static const char *const code_pages[] = {"CP1252", "CP850", "MACINTOSH"};
    char *best = NULL;
    for (size_t i = 0; i < RF_COUNT(code_pages); i++) {
        rf_autofree char *converted = convert(text, code_pages[i]);
        if (converted && (!best || plausibility(converted) > 2 * plausibility(best))) {
            free(best);
            best = RF_STEAL(converted);
        }
    }
    return best;
}

char *rf_rows_text(const char *bytes, size_t size, rf_error **err)
{
    size_t length;
    rf_autofree char *unicode = rf_utf8_from(bytes, size, &length), *text = NULL;
    const bool marked = length != size || memcmp(bytes, unicode, size) != 0 || rf_utf8_mark(unicode);
    if (strlen(unicode) == length)
        text = is_utf8(unicode) ? rf_strdup(unicode + rf_utf8_mark(unicode)) : marked ? NULL : from_code_page(unicode);
    if (!text) {
        rf_fail(err, RF_BAD_PROFILE, "not a text file; save a workbook as \"CSV UTF-8\"");
        return NULL;
    }
    char *out = text;
    for (const char *in = text; *in; in++)
        if (in[0] != '\r' || in[1] != '\n')
            *out++ = *in == '\r' ? '\n' : *in;
    *out = '\0';
    return RF_STEAL(text);
}

json_t *rf_rows_begin(json_t *records, size_t line)
{
    json_t *record = json_pack("{s:I,s:{}}", "line", (json_int_t)line, "fields");
    json_array_append_new(records, record);
    return record;
}

void rf_rows_add(json_t *record, const char *key, const char *value)
{
    json_t *fields = json_object_get(record, "fields");
    rf_autofree char *name = rf_alloc(strlen(key) + 1), *trimmed = rf_spell_trimmed(value);
    for (char *out = name; *key; key++)
        if (isalnum((unsigned char)*key))
            *out++ = (char)tolower((unsigned char)*key);
    if (!json_object_get(fields, name))
        json_object_set_new(fields, name, json_array());
    if (*trimmed)
        json_array_append_new(json_object_get(fields, name), json_string(trimmed));
}
