/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/delivery.h"

#include "base/core/memory.h"

#include <string.h>

#define DATE "[2-9][0-9]{3}-[0-9]{2}-[0-9]{2}"
#define TIME "[T ][0-9]{2}:[0-9]{2}(:[0-9]{2})?"
#define ZONE "(Z|[+-][0-9]{2}:[0-9]{2})"

/* `parsed` holds the time of day for a date without one. */
static time_t moment_of(const char *text, struct tm parsed)
{
    const char *rest = strptime(text, "%Y-%m-%d", &parsed);
    if (rest && *rest) {
        parsed.tm_sec = 0;
        rest = strptime(rest + 1, "%H:%M", &parsed);
        if (rest && *rest == ':')
            rest = strptime(rest, ":%S", &parsed);
        if (rest && *rest)
            rest = strptime(rest, "%z", &parsed);
    }
    if (!rest || *rest)
        return -1;
    struct tm normalized = parsed;
    const time_t moment = timegm(&normalized);
    return normalized.tm_mday == parsed.tm_mday ? moment - parsed.tm_gmtoff : -1;
}

time_t rf_expiry_time(const char *text)
{
    return moment_of(text, (struct tm){.tm_hour = 23, .tm_min = 59, .tm_sec = 59});
}

time_t rf_cutoff_time(const char *text)
{
    return moment_of(text, (struct tm){0});
}

static char *check_expiry(const char *text)
{
    return rf_expiry_time(text) < 0 ? rf_format("\"%s\" does not exist in the calendar; check the date and time", text)
                                    : NULL;
}

const struct rf_pattern rf_pattern_expiry = {
    .name = "date",
    .regex = "^" DATE "(" TIME ZONE ")?$",
    .max = 25,
    .wants = "a date such as \"2030-01-31\", or a time with its zone such as \"2030-01-31T18:00:00Z\"",
    .check = check_expiry,
    .respell = rf_spell_date,
    .spellings = "^" DATE "(" TIME ZONE ")?|"
                 "[0-9]{1,2}[.][0-9]{1,2}[.][0-9]{4}.*$",
};

const struct rf_pattern rf_pattern_cutoff = {
    .name = "date",
    .regex = "^" DATE "(" TIME ZONE "?)?$",
    .max = 25,
    .wants = "a date such as \"2030-01-31\", or a time in UTC such as \"2030-01-31 18:00\"",
    .check = check_expiry,
    .respell = rf_spell_date,
    .spellings = "^" DATE "(" TIME ZONE "?)?|"
                 "[0-9]{1,2}[.][0-9]{1,2}[.][0-9]{4}.*$",
};

const struct rf_pattern rf_pattern_serial = {
    .name = "serial number",
    .regex = "^[!-~]([ -~]*[!-~])?$",
    .max = 128,
    .wants = "the value of `dmi_serial` in the output of `richtfest inventory`",
};

const struct rf_pattern rf_pattern_system_uuid = {
    .name = "UUID",
    .regex = "^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$",
    .max = 36,
    .wants = "the value of `dmi_uuid` in the output of `richtfest inventory`",
};
