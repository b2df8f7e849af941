/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/node/guest_result.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/event.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"

#include <fcntl.h>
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

rf_events *rf_guest_events_begin(void)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_node_profile(&profile, &ignored, NULL);
    rf_events *events = rf_events_new(profile ? profile->node.id : "unknown");
    rf_events_add(events, rf_sink_fd(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)));
    dup2(STDERR_FILENO, STDOUT_FILENO);
    rf_emit(events, &(struct rf_event){.state = RF_STARTED, .seconds = -1});
    return events;
}

int rf_guest_events_end(rf_events *events, rf_error *error)
{
    rf_autoevents rf_events *owned = events;
    rf_autofree char *why = rf_error_text(error);
    rf_emit(owned, &(struct rf_event){.state = error ? RF_STATE_FAILED : RF_DONE,
                                      .message = why,
                                      .seconds = -1,
                                      .code = error ? rf_error_code(error) : RF_OK});
    return error ? rf_say_error(error) : RF_OK;
}
