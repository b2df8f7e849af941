/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The audit log: one JSON object a line, each with the SHA-256 of the line before it. Root can rewrite the whole chain;
 * only a copy elsewhere reveals that.
 */
#pragma once

#include "installer/run/audit_chain.h"

#include <time.h>

/* Appends `entry` after the members "previous", "number" and "time", and flushes it. */
int rf_audit_append(const char *state, const json_t *entry, rf_error **err);

/* The log's lines, oldest first, and then one with only "previous" and "number": what the next entry would start with.
 * The caller frees them. */
char *rf_audit_read(const char *state, rf_error **err);

/* Whether the same entry was logged at or after `since`, followed only by entries of its action. */
bool rf_audit_repeats(const char *state, const json_t *entry, time_t since);

/* One line for people, without control characters. The caller frees it. */
char *rf_audit_entry_text(const json_t *entry);
