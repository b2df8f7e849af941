/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converted by hand: iconv(3) needs gconv modules for UTF-16, which minimal systems lack. */
#include "profiles/yaml/encoding.h"

#include "base/core/memory.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

enum { ESCAPE = 6 /* bytes of \uXXXX */ };

/* The code point of a surrogate pair; 0 if it is none. */
static uint32_t paired(uint32_t high, uint32_t low)
{
    if ((high & 0xFC00) != 0xD800 || (low & 0xFC00) != 0xDC00)
        return 0;
    return 0x10000 + ((high & 0x3FF) << 10 | (low & 0x3FF));
}

static char *put_utf8(char *out, uint32_t point)
{
    static const unsigned char leads[] = {0x00, 0xC0, 0xE0, 0xF0};
    unsigned more = (point >= 0x80) + (point >= 0x800) + (point >= 0x10000);
    *out++ = (char)(leads[more] | point >> 6 * more);
    while (more--)
        *out++ = (char)(0x80 | (point >> 6 * more & 0x3F));
    return out;
}

static uint32_t unit_at(const char *bytes, bool big_endian)
{
    return (uint32_t)(unsigned char)bytes[!big_endian] << 8 | (unsigned char)bytes[big_endian];
}

char *rf_utf8_from(const char *bytes, size_t size, size_t *ret_size)
{
    const bool big_endian = size >= 2 && memcmp(bytes, "\xFE\xFF", 2) == 0;
    if (!big_endian && (size < 2 || memcmp(bytes, "\xFF\xFE", 2) != 0)) {
        *ret_size = size;
        return memcpy(rf_alloc(size + 1), size ? bytes : "", size);
    }
    char *text = rf_alloc(size / 2 * 3 + 1), *out = text;
    for (size_t at = 2; at + 2 <= size; at += 2) {
        const uint32_t unit = unit_at(bytes + at, big_endian);
        const uint32_t pair = at + 4 <= size ? paired(unit, unit_at(bytes + at + 2, big_endian)) : 0;
        out = put_utf8(out, pair ? pair : unit);
        at += pair ? 2 : 0;
    }
    if (size % 2)
        *out++ = '\xFF';
    *ret_size = (size_t)(out - text);
    return text;
}

size_t rf_utf8_mark(const char *text)
{
    return strncmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
}

static uint32_t escaped_unit(const char *text)
{
    char digits[5] = "";
    memcpy(digits, text + 2, 4);
    if (text[0] != '\\' || text[1] != 'u' || strspn(digits, "0123456789abcdefABCDEF") != 4)
        return 0;
    return (uint32_t)strtoul(digits, NULL, 16);
}

size_t rf_join_surrogates(char *text, size_t size)
{
    size_t out = 0;
    for (size_t at = 0; at < size;) {
        const bool fits = text[at] == '\\' && size - at >= 2 * ESCAPE;
        const uint32_t point = fits ? paired(escaped_unit(text + at), escaped_unit(text + at + ESCAPE)) : 0;
        if (point) {
            out += (size_t)snprintf(text + out, 2 * ESCAPE, "\\U%08X", (unsigned)point);
            at += 2 * ESCAPE;
            continue;
        }
        if (text[at] == '\\' && at + 1 < size) /* an escaped backslash begins no escape */
            text[out++] = text[at++];
        text[out++] = text[at++];
    }
    text[out] = '\0';
    return out;
}
