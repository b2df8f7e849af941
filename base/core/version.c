/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/version.h"

#include "base/core/memory.h"

#include <string.h>

enum { COMPARED = 3, PARTS_MAX = 4, DIGITS_MAX = 9 };

#define DIGITS "0123456789"

bool rf_version_is_final(const char *text)
{
    for (unsigned part = 0; text && part < PARTS_MAX; part++) {
        const size_t length = strspn(text, DIGITS);
        if (length == 0 || length > DIGITS_MAX)
            return false;
        if (text[length] != '.')
            return text[length] == '\0';
        text += length + 1;
    }
    return false;
}

static unsigned long next_number(const char **text)
{
    const size_t length = strspn(*text, DIGITS);
    const unsigned long number = length ? strtoul(*text, NULL, 10) : 0;
    *text = (*text)[length] == '.' ? *text + length + 1 : "";
    return number;
}

int rf_version_compare(const char *a, const char *b)
{
    const int finality = (int)rf_version_is_final(a) - (int)rf_version_is_final(b);
    for (unsigned part = 0; part < COMPARED; part++) {
        const unsigned long left = next_number(&a), right = next_number(&b);
        if (left != right)
            return left < right ? -1 : 1;
    }
    return finality;
}

unsigned rf_version_major(const char *text)
{
    return (unsigned)next_number(&text);
}

static bool meets(const char *version, const char *condition)
{
    const size_t length = strspn(condition, "<=>");
    if (!rf_version_is_final(condition + length))
        return strcmp(condition, "*") == 0 || !*condition;
    const int order = rf_version_compare(version, condition + length);
    return memchr(condition, order < 0 ? '<' : order > 0 ? '>' : '=', length) != NULL;
}

bool rf_version_in_range(const char *version, const char *range)
{
    rf_autofree char *copy = rf_strdup(range);
    for (char *rest = copy, *condition; (condition = strsep(&rest, " "));)
        if (!meets(version, condition))
            return false;
    return true;
}
