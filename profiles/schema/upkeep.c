/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/upkeep.h"

#include "base/core/guard.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/profile.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { DAY_MINUTES = 24 * 60, EVERY_DAY = 0x7f };

bool rf_sources_have(const struct rf_sources *sources, const char *word)
{
    for (size_t i = 0; i < sources->count; i++)
        if (sources->items[i] && strcmp(sources->items[i], word) == 0)
            return true;
    return false;
}

bool rf_sources_have_address(const struct rf_sources *sources)
{
    for (size_t i = 0; i < sources->count; i++)
        if (rf_ip_family(sources->items[i]))
            return true;
    return false;
}

static int two_digits(const char *text)
{
    return isdigit((unsigned char)text[0]) && isdigit((unsigned char)text[1]) ? atoi((char[]){text[0], text[1], 0})
                                                                              : -1;
}

int rf_minute_of_day(const char *text)
{
    const int hour = two_digits(text), minute = hour >= 0 && text[2] == ':' ? two_digits(text + 3) : -1;
    return minute >= 0 && hour < 24 && minute < 60 ? hour * 60 + minute : -1;
}

static unsigned day_bit(const char *text)
{
    static const char *const names[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    for (size_t i = 0; i < RF_COUNT(names); i++)
        if (strncmp(text, names[i], 3) == 0 && (text[3] == ',' || text[3] == ' '))
            return 1U << i;
    return 0;
}

bool rf_window_parse(const char *text, struct rf_window *ret)
{
    unsigned days = 0;
    for (; text && day_bit(text); text += strlen("Sun,"))
        days |= day_bit(text);
    if (!text || strlen(text) != strlen("00:00-00:00") || text[5] != '-')
        return false;
    const int start = rf_minute_of_day(text), end = rf_minute_of_day(text + 6);
    if (start < 0 || end < 0)
        return false;
    *ret = (struct rf_window){.days = days ? days : EVERY_DAY,
                              .start = (unsigned)start,
                              .minutes = (unsigned)(end - start + DAY_MINUTES) % DAY_MINUTES};
    return true;
}

struct rf_smtp_address rf_smtp_address(const char *server)
{
    struct rf_smtp_address address = {.implicit_tls = strncmp(server, "smtps:", 6) == 0};
    const char *host = strstr(server, "://") + 3, *port = strchr(strchr(host, ']') ?: host, ':');
    snprintf(address.host, sizeof(address.host), "%.*s", (int)(port ? (size_t)(port - host) : strlen(host)), host);
    address.port = port ? (unsigned)atoi(port + 1) : address.implicit_tls ? 465 : 25;
    return address;
}

const struct rf_staff *rf_profile_staff(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; name && i < profile->access.staff_count; i++)
        if (rf_same(profile->access.staff[i].name, name))
            return &profile->access.staff[i];
    return NULL;
}

const char *rf_staff_role(const struct rf_staff *staff)
{
    return staff->role == RF_ROLE_OPERATOR ? "operator" : "viewer";
}

bool rf_staff_operates(const struct rf_staff *staff, const char *guest)
{
    for (size_t i = 0; guest && staff->role == RF_ROLE_OPERATOR && i < staff->guests_count; i++)
        if (rf_same(staff->guests[i], guest))
            return true;
    return false;
}
