/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The audit log's copy at report.url. The log itself is the queue, so an outage loses nothing until the log rotates. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

/* The ranges of entries that were rotated away undelivered, until that is acknowledged. */
#define RF_AUDIT_LOST RF_STATE_DIR "/audit.lost"

/* Sends the entries that the receiver has not accepted yet, in order, as events of the step "audit/log". Stops at the
 * first failure, which it records for rf_audit_undelivered, or after a few minutes. */
int rf_audit_deliver(const rf_profile *profile, rf_error **err);

/* The alert's text if entries of `lines` (rf_audit_read) are overdue or lost; else NULL. The caller frees it. */
char *rf_audit_undelivered(const char *lines);
