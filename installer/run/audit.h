/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Records commands that hand out or revoke a node's secrets. */
#pragma once

#include "base/core/error.h"

/* Sends a `done` event for the step "audit/ACTION" to the journal, the event log and report.url. The message names the
 * sudo user and the SSH client, if known. Prints nothing to standard output. */
void rf_audit(const char *action, const char *format, ...) RF_PRINTF(2, 3);
