/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/schedule.h"

#include <stdlib.h>

enum { DAY_MINUTES = 24 * 60, WEEK_DAYS = 7, EVERY_DAY = 0x7f, NIGHT_MINUTES = 180, RETRY_SECONDS = 55 * 60 };

static time_t opened(const struct rf_window *window, time_t now)
{
    struct tm local;
    localtime_r(&now, &local);
    const unsigned minute = (unsigned)(local.tm_hour * 60 + local.tm_min);
    const unsigned elapsed = (minute + DAY_MINUTES - window->start) % DAY_MINUTES;
    const int day = minute >= window->start ? local.tm_wday : (local.tm_wday + WEEK_DAYS - 1) % WEEK_DAYS;
    const bool open = elapsed < window->minutes && (window->days & 1U << day);
    return open ? now - (time_t)elapsed * 60 - local.tm_sec : 0;
}

time_t rf_window_opened(const struct rf_updates *updates, time_t now)
{
    struct rf_window window;
    return rf_window_parse(updates->window, &window) ? opened(&window, now) : 0;
}

bool rf_update_due(const struct rf_updates *updates, time_t succeeded, time_t attempted, time_t now)
{
    const int at = updates->at ? rf_minute_of_day(updates->at) : -1;
    const struct rf_window night = {.days = EVERY_DAY, .start = (unsigned)at, .minutes = NIGHT_MINUTES};
    const time_t nightly = at < 0 ? 0 : opened(&night, now), window = rf_window_opened(updates, now);
    const time_t since = nightly > window ? nightly : window;
    const bool done = succeeded >= since && succeeded <= now;
    return updates->automatic && since && !done && llabs(now - attempted) >= RETRY_SECONDS;
}
