/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_cluster.h"

#include "base/core/memory.h"

#include <string.h>
#include <strings.h>

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR, DIGITS_MAX = 4 };

static const struct unit {
    const char *name;
    unsigned seconds;
} units[] = {{"min", MINUTE}, {"m", MINUTE},   {"minute", MINUTE}, {"minutes", MINUTE}, {"h", HOUR},
             {"hour", HOUR},  {"hours", HOUR}, {"d", DAY},         {"day", DAY},        {"days", DAY}};

unsigned rf_interval_seconds(const char *text)
{
    const size_t digits = text ? strspn(text, "0123456789") : 0;
    if (!digits || digits > DIGITS_MAX)
        return 0;
    const char *unit = text + digits + (text[digits] == ' ');
    for (size_t i = 0; i < RF_COUNT(units); i++)
        if (strcasecmp(unit, units[i].name) == 0)
            return (unsigned)strtoul(text, NULL, 10) * units[i].seconds;
    return 0;
}

static char *check_interval(const char *text)
{
    return rf_interval_seconds(text) <= DAY ? NULL : rf_format("\"%s\" is too long; write at most \"1d\"", text);
}

const struct rf_pattern rf_pattern_interval = {
    .name = "time interval",
    .regex = RF_INTERVAL_REGEX,
    .max = 12,
    .wants = "a number with `min`, `h` or `d`, for example \"15min\"",
    .check = check_interval,
};

const struct rf_pattern rf_pattern_watchdog = {
    .name = "watchdog identity",
    .regex = "^[A-Za-z0-9]([ -~]*[!-~])?$",
    .max = 32,
    .wants = "the text in /sys/class/watchdog/watchdogN/identity, for example \"iTCO_wdt\"",
};
