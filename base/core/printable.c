/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/printable.h"

#include <stdint.h>
#include <string.h>

/* The length of the UTF-8 sequence at `text`, or 0 if it is invalid (RFC 3629, section 4). */
static size_t decode(const unsigned char *text, uint32_t *ret_point)
{
    static const uint32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000};
    const size_t length = *text < 0x80 ? 1 : *text < 0xC0 ? 0 : *text < 0xE0 ? 2 : *text < 0xF0 ? 3 : 4;
    if (length == 0 || *text > 0xF4)
        return 0;
    uint32_t point = length == 1 ? *text : *text & (0x7FU >> length);
    for (size_t i = 1; i < length; i++) {
        if ((text[i] & 0xC0) != 0x80)
            return 0;
        point = point << 6 | (text[i] & 0x3F);
    }
    *ret_point = point;
    return point < lowest[length] || point > 0x10FFFF || (point >= 0xD800 && point <= 0xDFFF) ? 0 : length;
}

/* C1, the line and paragraph separators, and Unicode's property Bidi_Control. */
static bool is_unicode_control(uint32_t point)
{
    return (point >= 0x80 && point < 0xA0) || point == 0x061C || point == 0x200E || point == 0x200F ||
           (point >= 0x2028 && point <= 0x202E) || (point >= 0x2066 && point <= 0x2069);
}

static char *filter(char *text, const char *kept)
{
    char *to = text;
    for (const char *from = text; *from;) {
        uint32_t point = 0;
        const size_t length = decode((const unsigned char *)from, &point);
        if (length == 0 || is_unicode_control(point))
            *to++ = '?';
        else if ((point < ' ' || point == 0x7F) && !strchr(kept, *from))
            *to++ = ' ';
        else
            to = (char *)memmove(to, from, length) + length;
        from += length ? length : 1;
    }
    *to = '\0';
    return text;
}

char *rf_printable(char *text)
{
    return filter(text, "");
}

char *rf_printable_lines(char *text)
{
    return filter(text, "\n\t");
}
