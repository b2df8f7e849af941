/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/heartbeat.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/http/fetch.h"

enum { SECONDS = 15, BODY_MAX = 1 << 20 };

int rf_heartbeat_call(const char *url, rf_error **err)
{
    const struct rf_fetch fetch = {.url = url,
                                   .max = BODY_MAX,
                                   .seconds = SECONDS,
                                   .attempts = 2,
                                   .pause_max = 1,
                                   .deadline = rf_now() + 3 * SECONDS}; /* Retry-After must not hold up the alerts */
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *body = NULL;
    size_t size;
    if (rf_fetch(&fetch, &body, &size, &error) == 0)
        return 0;
    /* rf_fetch names the path, which is the token here. */
    rf_autofree char *text = rf_error_text(error), *shown = rf_url_public(url), *receiver = rf_url_receiver(url);
    rf_autofree char *why = rf_replace(text, shown, receiver);
    return rf_fail(err, RF_FAILED, "%s", why);
}
