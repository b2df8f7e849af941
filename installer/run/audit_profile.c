/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_profile.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/event.h"
#include "installer/run/audit.h"
#include "profiles/diff.h"

#include <string.h>

#define AUDITED RF_STATE_DIR "/profile.audited"

enum { CHANGES_MAX = 500, MESSAGE_FULL = 1400, FLUSH_SECONDS = 5 };

/* The guests' settings name people, and the log leaves the node, so only their keys are logged. */
static void log_changes(const char *intro, const rf_node *before, const rf_node *after)
{
    rf_autojson json_t *changes = rf_profile_diff(before, after);
    rf_autofree char *message = NULL;
    const size_t count = json_array_size(changes);
    for (size_t i = 0; i < count && i < CHANGES_MAX; i++) {
        const char *key = rf_json_string(json_array_get(changes, i), "key");
        rf_autofree char *text = rf_profile_change_text(json_array_get(changes, i));
        rf_append(&message, "%s %.500s", message ? ";" : intro, strstr(key, ".settings") ? key : text);
        if (i + 1 == CHANGES_MAX && count > CHANGES_MAX)
            rf_append(&message, "; and %zu more", count - CHANGES_MAX);
        else if (i + 1 < count && strlen(message) < MESSAGE_FULL)
            continue;
        rf_audit_record(NULL, "profile", message);
        free(RF_STEAL(message));
    }
}

/* Not retried, because the URL is often replaced when its receiver is gone. */
static void tell_former_receiver(const rf_profile *before)
{
    rf_autoevents rf_events *events = rf_events_new(before->node.id);
    rf_sink *sink = rf_sink_report(before->report.url, NULL, FLUSH_SECONDS, NULL);
    if (sink)
        rf_events_add(events, sink);
    rf_emit(events,
            &(struct rf_event){.step = "audit/report-url",
                               .state = RF_DONE,
                               .message = "report.url was changed or removed; this URL gets no more of the audit log",
                               .seconds = -1});
}

void rf_audit_profile(const char *intro)
{
    rf_autoprofile rf_profile *before = rf_audit_read_profile(AUDITED), *now = rf_audit_read_profile(RF_STATE_PROFILE);
    if (!now)
        return;
    if (before)
        log_changes(intro, before->document, now->document);
    if (before && before->report.url && strcmp(before->report.url, now->report.url ?: "") != 0)
        tell_former_receiver(before);
    if (!rf_config_file_is("", AUDITED, now->text))
        rf_config_file_set("", AUDITED, now->text, 0600, NULL);
}
