/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Remembers that the audit log could not be written, until an admin acknowledges that. */
#pragma once

#define RF_AUDIT_UNWRITTEN "audit/unwritten" /* the alert's key */

/* Records a failed write, also on a full or read-only disk. */
void rf_audit_unwritten_mark(void);

/* The alert's text, or NULL. The caller frees it. */
char *rf_audit_unwritten(void);

/* Logs the loss and clears the alert, unless the log still cannot be written. */
void rf_audit_unwritten_acknowledge(void);
