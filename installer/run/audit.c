/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/event.h"
#include "postinstall/harden/lockout.h"

#include <stdarg.h>

#define SPOOL RF_STATE_DIR "/report-audit.spool"

enum { FLUSH_SECONDS = 10 }; /* short, because a joining node waits for its answer meanwhile */

/* Gleaned, so that a profile with problems does not hide the event. */
static rf_profile *stored_profile(void)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return NULL;
    return rf_profile_glean(RF_STATE_PROFILE, text, size, &ignored);
}

static void emit(const char *step, const char *message)
{
    rf_autoprofile rf_profile *profile = stored_profile();
    rf_autoevents rf_events *events = rf_events_new(profile ? profile->node.id : "unknown");
    const char *url = profile ? profile->report.url : NULL;
    rf_sink *sinks[] = {rf_sink_journal(), rf_sink_file(RF_STATE_EVENTS, NULL),
                        url ? rf_sink_report(url, SPOOL, FLUSH_SECONDS, NULL) : NULL};
    for (size_t i = 0; i < RF_COUNT(sinks); i++)
        if (sinks[i])
            rf_events_add(events, sinks[i]);
    rf_emit(events, &(struct rf_event){.step = step, .state = RF_DONE, .message = message, .seconds = -1});
    rf_emit_message(events, RF_DONE, "the action was logged");
}

void rf_audit(const char *action, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *message = rf_format_list(format, args);
    va_end(args);
    rf_autofree char *step = rf_format("audit/%s", action), *client = rf_ssh_client("/proc", getpid());
    const char *user = getenv("SUDO_USER");
    rf_append(&message, " (user %s%s%s)", user ? user : "root", client ? ", from " : "", client ? client : "");
    emit(step, message);
}
