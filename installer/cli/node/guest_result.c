/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/node/guest_result.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/event.h"

#include <stdio.h>

void rf_guest_result(const rf_profile *profile, const char *action, const char *guest, const char *message, bool json)
{
    rf_autoevents rf_events *events = rf_events_new(profile->node.id);
    rf_autofree char *step = rf_format("%s/%s", action, guest), *title = rf_format("Guest %s", guest);
    rf_sink *log = rf_sink_file(RF_STATE_EVENTS, NULL);
    if (log)
        rf_events_add(events, log);
    if (json)
        rf_events_add(events, rf_sink_fd(STDOUT_FILENO));
    else
        puts(message);
    rf_emit(events,
            &(struct rf_event){.step = step, .title = title, .state = RF_DONE, .message = message, .seconds = -1});
}
