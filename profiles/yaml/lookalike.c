/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/lookalike.h"

#include "base/core/memory.h"

#include <string.h>

static const struct rf_lookalike lookalikes[] = {
    {"\u00A0", 0x00A0, RF_LOOKS_BLANK, "non-breaking space"},
    {"\u00AD", 0x00AD, RF_LOOKS_BLANK, "soft hyphen"},
    {"\u2002", 0x2002, RF_LOOKS_BLANK, "en space"},
    {"\u2003", 0x2003, RF_LOOKS_BLANK, "em space"},
    {"\u2007", 0x2007, RF_LOOKS_BLANK, "figure space"},
    {"\u2009", 0x2009, RF_LOOKS_BLANK, "thin space"},
    {"\u200A", 0x200A, RF_LOOKS_BLANK, "hair space"},
    {"\u200B", 0x200B, RF_LOOKS_BLANK, "zero-width space"},
    {"\u200E", 0x200E, RF_LOOKS_BLANK, "left-to-right mark"},
    {"\u200F", 0x200F, RF_LOOKS_BLANK, "right-to-left mark"},
    {"\u202F", 0x202F, RF_LOOKS_BLANK, "narrow non-breaking space"},
    {"\u2060", 0x2060, RF_LOOKS_BLANK, "word joiner"},
    {"\u3000", 0x3000, RF_LOOKS_BLANK, "ideographic space"},
    {"\u00AB", 0x00AB, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u00BB", 0x00BB, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u2018", 0x2018, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u2019", 0x2019, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u201A", 0x201A, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u201C", 0x201C, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u201D", 0x201D, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u201E", 0x201E, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u2039", 0x2039, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u203A", 0x203A, RF_LOOKS_QUOTE, "typographic quote"},
    {"\u2010", 0x2010, RF_LOOKS_DASH, "typographic hyphen"},
    {"\u2011", 0x2011, RF_LOOKS_DASH, "non-breaking hyphen"},
    {"\u2013", 0x2013, RF_LOOKS_DASH, "en dash"},
    {"\u2014", 0x2014, RF_LOOKS_DASH, "em dash"},
    {"\u2022", 0x2022, RF_LOOKS_DASH, "bullet"},
    {"\u2212", 0x2212, RF_LOOKS_DASH, "minus sign"},
};

const struct rf_lookalike *rf_lookalike_at(const char *text)
{
    for (size_t i = 0; (unsigned char)*text >= 0xC0 && i < RF_COUNT(lookalikes); i++)
        if (rf_starts_with(text, lookalikes[i].utf8))
            return &lookalikes[i];
    return NULL;
}

static bool continues(char byte)
{
    return ((unsigned char)byte & 0xC0) == 0x80;
}

static const char *last_character(const char *text)
{
    const char *at = text + strlen(text);
    while (at > text && continues(*--at))
        ;
    return at;
}

static char *describe(const char *text, const char *at)
{
    const struct rf_lookalike *found = rf_lookalike_at(at);
    size_t place = 1;
    for (; text < at; text++)
        place += !continues(*text);
    return rf_format("the %s (U+%04X) at character %zu", found->name, found->point, place);
}

/* U+FF01 to U+FF5E, which East Asian keyboards type for ASCII. */
static bool is_full_width(const char *at)
{
    return strncmp(at, "\uFF01", 3) >= 0 && strncmp(at, "\uFF5E", 3) <= 0;
}

char *rf_lookalike_note(const char *text)
{
    for (const char *at = text; *at; at++) {
        if (is_full_width(at))
            return rf_format("; note the full-width character \"%.3s\"", at);
        if (!rf_lookalike_at(at))
            continue;
        rf_autofree char *what = describe(text, at);
        return rf_format("; note %s", what);
    }
    return rf_strdup("");
}

static bool is_kind(const char *at, enum rf_lookalike_kind kind)
{
    const struct rf_lookalike *found = rf_lookalike_at(at);
    return found && found->kind == kind;
}

char *rf_lookalike_pasted(const char *text, bool anywhere)
{
    const char *last = last_character(text);
    if (last > text && is_kind(text, RF_LOOKS_QUOTE) && is_kind(last, RF_LOOKS_QUOTE))
        return rf_format("is enclosed in typographic quotes (U+%04X, U+%04X), which become part of the value; use "
                         "straight quotes (\") or none",
                         rf_lookalike_at(text)->point, rf_lookalike_at(last)->point);
    for (const char *at = text; *at; at++) {
        if (!is_kind(at, RF_LOOKS_BLANK) || !(anywhere || at == text || at == last))
            continue;
        rf_autofree char *what = describe(text, at);
        return rf_format("contains %s; remove it, or type a plain space", what);
    }
    return NULL;
}
