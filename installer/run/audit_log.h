/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The audit log: one JSON object a line, each with the SHA-256 of the line before it. Root can rewrite the whole chain;
 * only a copy elsewhere reveals that.
 */
#pragma once

#include "base/core/json.h"

#define RF_AUDIT_FILE "/audit.jsonl" /* in the state directory, and before it the same with ".1" */
#define RF_AUDIT_ACKNOWLEDGED "gap-acknowledged"

/* Appends `entry` after the members "previous", "number" and "time", and flushes it. */
int rf_audit_append(const char *state, const json_t *entry, rf_error **err);

/* The log's lines, oldest first, and then one with only "previous" and "number": what the next entry would start with.
 * The caller frees them. */
char *rf_audit_read(const char *state, rf_error **err);

/* From those lines, the entries, each with its "hash" and, if it does not follow its predecessor, "gap": true. The
 * caller owns the array. Pure. */
json_t *rf_audit_entries(const char *lines);

/* The number of the first entry since the last acknowledgement before which some are missing or altered; 0 if there is
 * none. Pure. */
json_int_t rf_audit_gap(const char *lines);

/* One line for people, without control characters. The caller frees it. */
char *rf_audit_entry_text(const json_t *entry);

/* {"problems": [{"key", "message", "fails"}]} for `status`. The caller owns it. */
json_t *rf_audit_status(const char *state);
