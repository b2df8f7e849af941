/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Records who did what. A failure to record only warns and raises an alert, because repairs must work on a full disk. */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

/* Adds an entry to the audit log, or returns false. `actor` is as in actor.h; NULL means this process's. */
bool rf_audit_record(const json_t *actor, const char *action, const char *message);

/* For commands that hand out or revoke secrets: also sends a `done` event for the step "audit/ACTION" to the journal,
 * the event log and report.url. Prints nothing to standard output. */
void rf_audit(const char *action, const char *format, ...) RF_PRINTF(2, 3);

/* Sends the entries that report.url has not had yet, as events of the step "audit/log". */
int rf_audit_send(rf_error **err);

/* Tolerates problems in the profile, so that they hide no event. NULL if it is unusable. The caller frees it. */
rf_profile *rf_audit_read_profile(const char *path);

/* {"problems": [{"key", "message", "fails"}]} for `status`. The caller owns it. */
json_t *rf_audit_status(const rf_profile *profile);
