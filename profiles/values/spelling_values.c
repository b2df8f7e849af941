/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Spellings of times, dates and network values. A text with two readings is left as it is, and so gets refused. */
#include "base/core/memory.h"
#include "profiles/values/spelling.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#define DIGITS "0123456789"

enum { DAYS = 7, HOUR = 60, NOON = 12 * HOUR, DAY = 24 * HOUR };

/* Skips spaces, and then `word` in any case if it follows. */
static bool take(const char **at, const char *word)
{
    *at += strspn(*at, " ");
    if (strncasecmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    *at += strspn(*at, " ");
    return true;
}

static bool take_dash(const char **at)
{
    return take(at, "-") || take(at, "–") || take(at, "to ") || take(at, "bis ");
}

/* -1 unless a number of `least` to `most` digits follows. */
static int take_number(const char **at, size_t least, size_t most)
{
    const size_t length = strspn(*at, DIGITS);
    const int number = length >= least && length <= most ? (int)strtol(*at, NULL, 10) : -1;
    *at += length;
    return number;
}

/* Minutes after midnight, up to a whole day; or -1. A bare number is no time: YAML 1.1 turns 2:00 into 120. */
static int take_time(const char **at, bool *ret_twelve_hours)
{
    const int hour = take_number(at, 1, 2);
    const bool divided = take(at, ":") || take(at, ".");
    const int minute = divided ? take_number(at, 2, 2) : 0, time = hour * HOUR + minute;
    take(at, ":00");
    const bool am = take(at, "am"), pm = !am && take(at, "pm");
    *ret_twelve_hours = am || pm;
    if (hour < 0 || minute < 0 || minute >= HOUR || time > DAY)
        return -1;
    if (am || pm)
        return hour >= 1 && hour <= 12 ? time % NOON + pm * NOON : -1;
    return take(at, "Uhr") || take(at, "h") || divided ? time : -1;
}

char *rf_spell_time(const char *text)
{
    const char *at = text;
    bool twelve_hours;
    const int time = take_time(&at, &twelve_hours);
    return time < 0 || *at ? rf_strdup(text) : rf_format("%02d:%02d", time % DAY / HOUR, time % HOUR);
}

static const char *const day_names[DAYS][2] = {
    {"Mondays", "Montags"},  {"Tuesdays", "Dienstags"}, {"Wednesdays", "Mittwochs"}, {"Thursdays", "Donnerstags"},
    {"Fridays", "Freitags"}, {"Saturdays", "Samstags"}, {"Sundays", "Sonntags"}};

/* The first two or more letters of a name; or -1. */
static int take_day(const char **at)
{
    const char *word = *at;
    while (isalpha((unsigned char)**at))
        ++*at;
    const size_t length = (size_t)(*at - word);
    take(at, ".");
    for (int day = 0; length >= 2 && day < DAYS; day++)
        if (strncasecmp(word, day_names[day][0], length) == 0 || strncasecmp(word, day_names[day][1], length) == 0)
            return day;
    return -1;
}

/* Bit 0 is Monday; or -1. */
static int take_days(const char **at)
{
    int days = 0;
    if (take(at, "daily") || take(at, "täglich"))
        return 0;
    for (; isalpha((unsigned char)**at); take(at, ",")) {
        const int first = take_day(at), last = take_dash(at) ? take_day(at) : first;
        if (first < 0 || last < 0)
            return -1;
        for (int day = first; day <= last + (last < first) * DAYS; day++)
            days |= 1 << day % DAYS;
    }
    return days;
}

char *rf_spell_window(const char *text)
{
    const char *at = text;
    bool twelve_hours[2] = {false, false};
    const int days = take_days(&at), start = take_time(&at, &twelve_hours[0]);
    const int end = take_dash(&at) ? take_time(&at, &twelve_hours[1]) : -1;
    char *window = NULL;
    if (days < 0 || start < 0 || start == DAY || end < 0 || *at || twelve_hours[0] != twelve_hours[1])
        return rf_strdup(text);
    for (int day = 0; day < DAYS; day++)
        if (days >> day & 1)
            rf_append(&window, "%.3s%s", day_names[day][0], days >> (day + 1) ? "," : " ");
    const int until = end - start == DAY ? DAY - 1 : end % DAY;
    rf_append(&window, "%02d:%02d-%02d:%02d", start / HOUR, start % HOUR, until / HOUR, until % HOUR);
    return window;
}

char *rf_spell_date(const char *text)
{
    const char *at = text;
    const int day = take_number(&at, 1, 2), month = take(&at, ".") ? take_number(&at, 1, 2) : -1;
    const int year = take(&at, ".") ? take_number(&at, 4, 4) : -1;
    return day < 0 || month < 0 || year < 0 ? rf_strdup(text) : rf_format("%04d-%02d-%02d%s", year, month, day, at);
}

/* As a wildcard mask, 0.0.0.0 means one host instead of all. */
char *rf_spell_network(const char *text)
{
    const size_t length = strspn(text, DIGITS ".");
    struct in_addr mask;
    if (inet_pton(AF_INET, text + length + strspn(text + length, "/ "), &mask) != 1)
        return rf_spell_lower(text);
    const uint32_t hosts = ~ntohl(mask.s_addr);
    if (!mask.s_addr || (hosts & (hosts + 1)))
        return rf_strdup(text);
    return rf_format("%.*s/%d", (int)length, text, __builtin_popcount(mask.s_addr));
}

char *rf_spell_port(const char *text)
{
    rf_autofree char *lower = rf_spell_lower(text);
    const size_t length = strspn(lower, DIGITS "-");
    return length && lower[length] == '/' ? rf_format("%s/%.*s", lower + length + 1, (int)length, lower)
                                          : RF_STEAL(lower);
}

char *rf_spell_smtp(const char *text)
{
    const char *port = strrchr(text, ':');
    if (!port || strstr(text, "://"))
        return rf_spell_lower(text);
    return rf_format("%s://%s", strcmp(port, ":465") == 0 ? "smtps" : "smtp", text);
}
