/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "base/run/event.h"
#include "installer/run/actor.h"
#include "installer/run/audit_delivery.h"
#include "installer/run/audit_log.h"
#include "installer/run/audit_unwritten.h"
#include "postinstall/harden/lockout.h"

#include <stdarg.h>
#include <string.h>

#define SPOOL RF_STATE_DIR "/report-audit.spool"

enum { FLUSH_SECONDS = 10 }; /* short, because a joining node waits for its answer meanwhile */

rf_profile *rf_audit_read_profile(const char *path)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return NULL;
    return rf_profile_glean(path, text, size, &ignored);
}

static void emit(const char *step, const char *message)
{
    rf_autoprofile rf_profile *profile = rf_audit_read_profile(RF_STATE_PROFILE);
    rf_autoevents rf_events *events = rf_events_new(profile ? profile->node.id : "unknown");
    const char *url = profile ? profile->report.url : NULL;
    rf_sink *sinks[] = {rf_sink_journal(), rf_sink_file(RF_STATE_EVENTS, NULL),
                        url ? rf_sink_report(url, SPOOL, FLUSH_SECONDS, NULL) : NULL};
    for (size_t i = 0; i < RF_COUNT(sinks); i++)
        if (sinks[i])
            rf_events_add(events, sinks[i]);
    rf_emit(events, &(struct rf_event){.step = step, .state = RF_DONE, .message = message, .seconds = -1});
}

bool rf_audit_record(const json_t *actor, const char *action, const char *message)
{
    rf_autofree char *text = rf_printable(rf_format("%.2000s", message));
    rf_autojson json_t *entry = json_pack("{s:s,s:s}", "action", action, "message", text);
    rf_autoerror rf_error *error = NULL;
    json_object_update_new(entry, actor ? json_copy((json_t *)actor) : rf_actor());
    rf_audit_append(RF_STATE_DIR, entry, &error);
    rf_autofree char *why = rf_error_text(error);
    if (!why)
        return true;
    fprintf(stderr, "richtfest: warning: the audit log lacks this action: %s\n", why);
    rf_audit_unwritten_mark();
    return false;
}

int rf_audit_send(rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_audit_read_profile(RF_STATE_PROFILE);
    return profile && profile->report.url ? rf_audit_deliver(profile, err) : 0;
}

static json_t *problem(const char *key, const char *message, bool fails)
{
    return message ? json_pack("{s:s,s:s,s:b}", "key", key, "message", message, "fails", fails) : NULL;
}

json_t *rf_audit_status(const rf_profile *profile)
{
    rf_autofree char *lines = rf_audit_read(RF_STATE_DIR, NULL);
    rf_autochain struct rf_audit_chain chain = {0};
    rf_audit_chain_read(&chain, lines ?: "");
    rf_autofree char *gap = rf_audit_chain_gaps(&chain, chain.acknowledged);
    rf_autofree char *overdue = lines && profile->report.url ? rf_audit_undelivered(lines) : NULL;
    rf_autofree char *message = rf_format("entries of the audit log before number %s are missing or altered; find the "
                                          "cause, then run 'sudo richtfest audit --acknowledge'",
                                          gap ?: "");
    rf_autofree char *unwritten = rf_audit_unwritten();
    return json_pack("{s:[o*,o*,o*]}", "problems", problem(RF_AUDIT_UNWRITTEN, unwritten, true),
                     problem("audit/gap", gap ? message : NULL, true), problem("audit/delivery", overdue, false));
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
