/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "base/http/report_queue.h"
#include "base/run/event.h"
#include "installer/run/actor.h"
#include "installer/run/audit_log.h"
#include "postinstall/harden/lockout.h"

#include <stdarg.h>
#include <string.h>

#define SPOOL RF_STATE_DIR "/report-audit.spool"
#define LOG_SPOOL RF_STATE_DIR "/report-audit-log.spool"
#define SENT RF_STATE_DIR "/audit.sent" /* how the first entry that is not in that spool begins */
#define SEND_ROUNDS 3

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
}

void rf_audit_record(const json_t *actor, const char *action, const char *message)
{
    rf_autofree char *text = rf_printable(rf_format("%.2000s", message));
    rf_autojson json_t *entry = json_pack("{s:s,s:s}", "action", action, "message", text);
    rf_autoerror rf_error *error = NULL;
    json_object_update_new(entry, actor ? json_copy((json_t *)actor) : rf_actor());
    rf_audit_append(RF_STATE_DIR, entry, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "richtfest: warning: the audit log lacks this action: %s\n", why);
}

/* Each event has the line itself, so that the receiver can follow the chain. */
static int send_lines(const rf_profile *profile, char *lines, rf_error **err)
{
    rf_autoevents rf_events *events = rf_events_new(profile->node.id);
    rf_sink *sink = rf_sink_report(profile->report.url, LOG_SPOOL, FLUSH_SECONDS, err);
    if (!sink)
        return -1;
    rf_events_add(events, sink);
    for (char *line; (line = strsep(&lines, "\n")) && lines;) {
        rf_autojson json_t *extra = json_pack("{s:s}", "audit", line);
        rf_emit(events, &(struct rf_event){.step = "audit/log", .state = RF_DONE, .seconds = -1, .extra = extra});
    }
    return 0;
}

/* 1 if there were new entries. */
static int send_new(const rf_profile *profile, rf_error **err)
{
    rf_autofree char *lines = rf_audit_read(RF_STATE_DIR, err), *sent = rf_read_line(SENT);
    if (!lines)
        return -1;
    char *head = strrchr(lines, '{'), *from = (sent ? strstr(lines, sent) : NULL) ?: lines;
    rf_autofree char *next = rf_format("%.*s", (int)strcspn(head, "}"), head);
    *head = '\0';
    if (from >= head)
        return rf_report_spool_count(LOG_SPOOL, NULL) ? send_lines(profile, head, err) : 0;
    return send_lines(profile, from, err) < 0 || rf_write_file(SENT, next, strlen(next), 0600, err) < 0 ? -1 : 1;
}

int rf_audit_send(rf_error **err)
{
    rf_autoprofile rf_profile *profile = stored_profile();
    int sent = profile && profile->report.url;
    for (int round = 0; sent > 0 && round < SEND_ROUNDS; round++) /* entries may come meanwhile */
        sent = send_new(profile, err);
    return sent < 0 ? -1 : 0;
}

void rf_audit(const char *action, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *message = rf_format_list(format, args);
    va_end(args);
    rf_autofree char *step = rf_format("audit/%s", action), *client = rf_ssh_client("/proc", getpid());
    const char *user = getenv("SUDO_USER");
    rf_audit_record(NULL, action, message);
    rf_append(&message, " (user %s%s%s)", user ? user : "root", client ? ", from " : "", client ? client : "");
    emit(step, message);
}
