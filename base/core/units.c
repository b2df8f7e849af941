/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/units.h"

#include "base/core/memory.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#define DIGITS "0123456789"

enum { NUMBER_MAX = 19 };

static int bad_size(const char *text, rf_error **err)
{
    return rf_fail(err, RF_BAD_PROFILE, "\"%.40s\" " RF_NOT_A_SIZE "; write for example \"24 GB\" or \"512 MiB\"",
                   text);
}

/* Of digits with an optional fraction; 0: none. strtod would also take "inf", "nan", hexadecimal and signs. */
static size_t number_length(const char *text)
{
    const size_t digits = strspn(text, DIGITS);
    if (!digits || (text[digits] != '.' && text[digits] != ','))
        return digits;
    const size_t fraction = strspn(text + digits + 1, DIGITS);
    return fraction ? digits + 1 + fraction : 0;
}

/* Word processors and price lists put a non-breaking or thin space before a unit. */
static const char *skip_blanks(const char *text)
{
    static const char *const blanks[] = {" ", "\u00A0", "\u202F", "\u2009"};
    for (size_t i = 0; i < RF_COUNT(blanks);) {
        const bool found = strncmp(text, blanks[i], strlen(blanks[i])) == 0;
        text += found ? strlen(blanks[i]) : 0;
        i = found ? 0 : i + 1;
    }
    return text;
}

/* 0 if it is no unit. */
static uint64_t unit_bytes(const char *unit)
{
    static const char prefixes[] = "kmgtp";
    if (strcasecmp(unit, "B") == 0)
        return 1;
    const char *prefix = *unit ? strchr(prefixes, tolower((unsigned char)*unit)) : NULL, *rest = unit + 1;
    if (!prefix)
        return 0;
    const bool binary = !*rest || strcasecmp(rest, "i") == 0 || strcasecmp(rest, "iB") == 0;
    uint64_t bytes = binary || strcasecmp(rest, "B") == 0;
    for (const char *power = prefixes; power <= prefix; power++)
        bytes *= binary ? 1024 : 1000;
    return bytes;
}

char *rf_size_ambiguity(const char *text)
{
    const int whole = (int)strspn(text, DIGITS);
    if (whole < 1 || whole > 3 || *text == '0' || number_length(text) != (size_t)whole + 4)
        return NULL;
    const char *fraction = text + whole + 1, *unit = skip_blanks(fraction + 3);
    int places = 3;
    while (places && fraction[places - 1] == '0')
        places--;
    /* A fourth place tells 1.2340 from 1234. */
    rf_autofree char *small =
        rf_format("%.*s%s%.*s%s", whole, text, places ? "." : "", places, fraction, places == 3 ? "0" : "");
    return rf_format("\"%s\" has two readings; write \"%.*s%.3s %s\" or \"%s %s\"", text, whole, text, fraction, unit,
                     small, unit);
}

int rf_parse_size(const char *text, uint64_t *ret_bytes, rf_error **err)
{
    const size_t length = number_length(text);
    if (!length || length > NUMBER_MAX)
        return bad_size(text, err);
    const char *unit = skip_blanks(text + length);
    if (*unit == '\0')
        return rf_fail(err, RF_BAD_PROFILE, "\"%s\" has no unit; write for example \"%s GB\"", text, text);
    if (strspn(unit + (strchr(".,'", *unit) != NULL), DIGITS) == 3)
        return rf_fail(err, RF_BAD_PROFILE, "\"%s\" has thousands separators; remove them", text);
    if (!unit_bytes(unit))
        return bad_size(text, err);
    if (isupper((unsigned char)unit[0]) && unit[1] == 'b')
        return rf_fail(err, RF_BAD_PROFILE, "\"%s\" would be bits; for bytes write \"%.*s %cB\"", text, (int)length,
                       text, *unit);
    rf_autofree char *number = rf_format("%.*s", (int)length, text);
    char *comma = strchr(number, ',');
    rf_autofree char *ambiguous = comma ? rf_size_ambiguity(text) : NULL;
    if (ambiguous)
        return rf_fail(err, RF_BAD_PROFILE, "%s", ambiguous);
    if (comma)
        *comma = '.';
    const double bytes = strtod(number, NULL) * (double)unit_bytes(unit);
    if (bytes >= 0x1p63)
        return rf_fail(err, RF_BAD_PROFILE, "\"%s\" is too large for a size", text);
    *ret_bytes = (uint64_t)(bytes + 0.5);
    return 0;
}

static char *scaled(uint64_t bytes, double base, const char *const *names, size_t count)
{
    double value = (double)bytes;
    size_t index = 0;
    while (value >= base * 0.9995 && index + 1 < count) {
        value /= base;
        index++;
    }
    if (index == 0)
        return rf_format("%.0f %s", value, names[0]);
    return rf_format("%.*f %s", value < 9.995 ? 2 : value < 99.95 ? 1 : 0, value, names[index]);
}

char *rf_size_text(uint64_t bytes)
{
    static const char *const names[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
    return scaled(bytes, 1000, names, RF_COUNT(names));
}

char *rf_size_text_binary(uint64_t bytes)
{
    static const char *const names[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    return scaled(bytes, 1024, names, RF_COUNT(names));
}

static char *versus(char *(*format)(uint64_t), uint64_t bytes, uint64_t other)
{
    char *text = format(bytes);
    rf_autofree char *other_text = format(other);
    if (bytes != other && strcmp(text, other_text) == 0)
        rf_append(&text, " (%ju bytes)", (uintmax_t)bytes);
    return text;
}

char *rf_size_text_versus(uint64_t bytes, uint64_t other)
{
    return versus(rf_size_text, bytes, other);
}

char *rf_size_text_binary_versus(uint64_t bytes, uint64_t other)
{
    return versus(rf_size_text_binary, bytes, other);
}

char *rf_seconds_text(double seconds)
{
    if (seconds < 59.95)
        return rf_format("%.1f s", seconds);
    const unsigned whole = (unsigned)(seconds + 0.5), minutes = whole / 60, hours = minutes / 60;
    if (hours == 0)
        return rf_format("%u min %02u s", minutes, whole % 60);
    return hours < 48 ? rf_format("%u h %02u min", hours, minutes % 60)
                      : rf_format("%u days %u h", hours / 24, hours % 24);
}

char *rf_date_text(time_t date)
{
    struct tm utc;
    char text[64] = "";
    if (gmtime_r(&date, &utc))
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M UTC", &utc);
    return rf_strdup(text);
}

double rf_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

char *rf_time_in_name(time_t when)
{
    char text[32] = "";
    struct tm utc;
    if (gmtime_r(&when, &utc))
        strftime(text, sizeof(text), "%Y-%m-%dT%H-%M-%SZ", &utc);
    return rf_strdup(text);
}
