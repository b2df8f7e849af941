/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/delivery.h"

#include "base/core/memory.h"

#include <string.h>

time_t rf_expiry_time(const char *text)
{
    struct tm parsed = {.tm_hour = 23, .tm_min = 59, .tm_sec = 59};
    const char *rest = strptime(text, "%Y-%m-%d", &parsed);
    if (rest && *rest) {
        parsed.tm_sec = 0;
        rest = strptime(rest + 1, "%H:%M", &parsed);
        if (rest && *rest == ':')
            rest = strptime(rest, ":%S", &parsed);
        rest = rest ? strptime(rest, "%z", &parsed) : NULL;
    }
    if (!rest || *rest)
        return -1;
    struct tm normalized = parsed;
    const time_t moment = timegm(&normalized);
    return normalized.tm_mday == parsed.tm_mday ? moment - parsed.tm_gmtoff : -1;
}

static char *check_expiry(const char *text)
{
    return rf_expiry_time(text) < 0 ? rf_format("\"%s\" does not exist in the calendar; check the date and time", text)
                                    : NULL;
}

const struct rf_pattern rf_pattern_expiry = {
    .name = "date",
    .regex = "^[2-9][0-9]{3}-[0-9]{2}-[0-9]{2}([T ][0-9]{2}:[0-9]{2}(:[0-9]{2})?(Z|[+-][0-9]{2}:[0-9]{2}))?$",
    .max = 25,
    .wants = "a date such as \"2030-01-31\", or a time with its zone such as \"2030-01-31T18:00:00Z\"",
    .check = check_expiry,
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
