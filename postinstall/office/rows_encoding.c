/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/rows_encoding.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/encoding.h"

#include <ctype.h>
#include <iconv.h>
#include <string.h>
#include <wchar.h>

/* Those of Excel's "CSV", "CSV (MS-DOS)" and "CSV (Macintosh)". */
static const char *const code_pages[] = {"windows-1252", "cp850", "macintosh"};

/* Letters that mostly appear when Turkish or Central European text is misread, such as ý and þ, are left out. */
#define LOWER L"äöüßéàáâãåæçèêëíîïñóòôõøúûšž"
#define UPPER L"ÄÖÜÉÁÃÅÇÑÓØŠŽ"
#define VOWELS L"aeiouáéíóúäöüAEIOUÄÖÜ"

static bool is_utf8(const char *text)
{
    rf_autojson json_t *string = json_string(text);
    return string;
}

static void *convert(const char *text, const char *from, const char *to)
{
    size_t left = strlen(text), space = sizeof(wchar_t) * left;
    rf_autofree char *converted = rf_alloc(space + sizeof(wchar_t));
    char *in = (char *)text, *out = converted;
    iconv_t converter = iconv_open(to, from);
    if (converter == (iconv_t)-1)
        return NULL;
    const bool whole =
        iconv(converter, &in, &left, &out, &space) != (size_t)-1 && iconv(converter, NULL, NULL, &out, &space) == 0;
    iconv_close(converter);
    return whole ? RF_STEAL(converted) : NULL;
}

char *rf_rows_text(const struct rf_rows *rows, const char *bytes, size_t size, rf_error **err)
{
    rf_autofree char *known = convert("", rows->encoding ?: "UTF-8", "UTF-8");
    if (rows->encoding && (!known || strchr(rows->encoding, '/') || !is_utf8(rows->encoding))) {
        rf_fail(err, RF_USAGE, "--encoding is not a name that 'iconv --list' prints, such as windows-1252");
        return NULL;
    }
    size_t length;
    rf_autosecret char *text = rf_utf8_from(bytes, size, &length);
    const bool utf16 = length != size || memcmp(bytes, text, size) != 0;
    if (strlen(text) != length || (utf16 && !is_utf8(text))) {
        rf_rows_refuse(err, "not a text file; save a workbook as \"CSV UTF-8\"");
        return NULL;
    }
    char *out = text;
    for (const char *in = text + rf_utf8_mark(text); *in; in++)
        if (in[0] != '\r' || in[1] != '\n')
            *out++ = *in == '\r' ? '\n' : *in;
    memset(out, 0, length - (size_t)(out - text));
    return RF_STEAL(text);
}

char *rf_rows_title(const struct rf_rows *rows, const char *bytes)
{
    rf_autofree char *converted = is_utf8(bytes) ? NULL : convert(bytes, rows->encoding ?: code_pages[0], "UTF-8");
    for (size_t i = 1; !converted && !is_utf8(bytes) && i < RF_COUNT(code_pages); i++)
        converted = convert(bytes, code_pages[i], "UTF-8");
    return rf_printable(rf_spell_trimmed(converted ?: bytes));
}

static bool is_in(wchar_t letter, const wchar_t *letters)
{
    return letter && wcschr(letters, letter);
}

static bool is_lower(wchar_t letter)
{
    return (letter >= 'a' && letter <= 'z') || is_in(letter, LOWER);
}

static bool is_upper(wchar_t letter)
{
    return (letter >= 'A' && letter <= 'Z') || is_in(letter, UPPER);
}

/* In a wrong code page, letters turn into signs, change case within a word, or get impossible neighbours. Windows is
 * the usual source, so only there may a word begin with a lower-case letter. */
static bool fits(wchar_t before, wchar_t letter, wchar_t after, bool windows)
{
    const bool within = is_lower(before) || is_upper(before);
    if (letter == L'ß')
        return is_in(before, VOWELS);
    if ((letter == L'ñ' && !is_in(after, VOWELS)) || (is_in(letter, L"æø") && is_in(before, VOWELS)) ||
        (letter == L'è' && is_in(before, L"aou")) || (letter == L'õ' && after != 'e'))
        return false;
    if (is_lower(letter))
        return (within || windows) && !is_upper(after);
    if (is_upper(letter))
        return !is_lower(before) && !(within && is_lower(after));
    if (is_in(letter, L"’´"))
        return within && (is_lower(after) || is_upper(after));
    return letter == L'–' && before == ' ' && after == ' ';
}

static bool is_plausible(const char *text, const char *code_page)
{
    rf_autofree wchar_t *wide = convert(text, code_page, "WCHAR_T");
    for (const wchar_t *at = wide; at && *at; at++)
        if (*at > 0x7F && !fits(at > wide ? at[-1] : 0, *at, at[1], code_page == code_pages[0]))
            return false;
    return wide;
}

static bool needs_code_page(const struct rf_rows *rows, const struct rf_record *record, size_t cell)
{
    return rf_rows_cell(rows, record, cell, ~0U) && !is_utf8(record->cells[cell].text);
}

static void refuse_in_doubt(size_t line, const char *sample, rf_error **err)
{
    rf_autofree char *readings = rf_strdup("");
    for (size_t i = 0; i < RF_COUNT(code_pages); i++) {
        rf_autofree char *text = convert(sample, code_pages[i], "UTF-8");
        if (text)
            rf_append(&readings, "%s'%.80s' in %s", *readings ? ", " : "", text, code_pages[i]);
    }
    rf_rows_refuse(err,
                   "the encoding is unclear: line %zu has %s; name it with --encoding, which also takes others such as "
                   "windows-1250, or save the file as \"CSV UTF-8\"",
                   line, readings);
}

static const char *detect(const struct rf_rows *rows, rf_error **err)
{
    unsigned plausible = (1U << RF_COUNT(code_pages)) - 1;
    const char *sample = NULL;
    size_t line = 0;
    for (size_t r = 0; plausible && r < rows->record_count; r++)
        for (size_t c = 0; plausible && c < rows->records[r].count; c++) {
            if (!needs_code_page(rows, &rows->records[r], c))
                continue;
            sample = rows->records[r].cells[c].text;
            line = rows->records[r].line;
            for (size_t i = 0; i < RF_COUNT(code_pages); i++)
                if (plausible & 1U << i && !is_plausible(sample, code_pages[i]))
                    plausible &= ~(1U << i);
        }
    for (size_t i = 0; i < RF_COUNT(code_pages); i++)
        if (!sample || plausible == 1U << i)
            return code_pages[i];
    refuse_in_doubt(line, sample, err);
    return NULL;
}

const char *rf_rows_decode(struct rf_rows *rows, rf_error **err)
{
    const char *encoding = rows->encoding ?: detect(rows, err), *used = "utf-8";
    bool mixed = false;
    for (size_t r = 0; encoding && r < rows->record_count; r++)
        for (size_t c = 0; c < rows->records[r].count; c++) {
            char **text = &rows->records[r].cells[c].text;
            if (!needs_code_page(rows, &rows->records[r], c)) {
                for (const char *at = rf_rows_cell(rows, &rows->records[r], c, ~0U); at && *at; at++)
                    mixed |= !isascii(*at);
                continue;
            }
            rf_autofree char *converted = convert(*text, encoding, "UTF-8");
            if (!converted || !*converted) {
                rf_rows_refuse(err, "line %zu is not %s; correct --encoding", rows->records[r].line, encoding);
                return NULL;
            }
            free(*text);
            *text = RF_STEAL(converted);
            used = encoding;
        }
    if (mixed && used == encoding && strcmp(used, "utf-8") != 0)
        rf_rows_note(rows, 0, "some values are UTF-8, and the others were read as %s", encoding);
    return encoding ? used : NULL;
}

bool rf_rows_is_garbled(const char *name)
{
    for (const unsigned char *at = (const unsigned char *)name; *at; at++) {
        const bool twice = at[0] == 0xC3 && (at[1] == 0x83 || at[1] == 0x82) && !isascii(at[2]); /* "Ã¼" */
        const bool control = at[0] == 0xC2 && at[1] < 0xA0;
        const bool script = isalpha(at[0]) && at[1] >= 0xD4 && at[1] <= 0xDF; /* two Western bytes, valid by chance */
        if (twice || control || script)
            return true;
    }
    return strchr(name, '?') || strstr(name, "\uFFFD") || strstr(name, "ï¿½") || strstr(name, "â€");
}
