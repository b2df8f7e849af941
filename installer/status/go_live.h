/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The checklist for going live. Open items do not affect the node's health. */
#pragma once

#include "profiles/schema/profile.h"

/* Items that only a command can tick off */
#define RF_GO_LIVE_EXPORT "export"
#define RF_GO_LIVE_ALERT_TEST "alert-test"
#define RF_GO_LIVE_RECOVERY_KEY "recovery-key"

/* Records one of those on this node. A failure only leaves the item open. */
void rf_go_live_done(const char *item);

/* The open items as [{key, text}], which the caller owns. `status` has this node's "backup"; with NULL, the list is
 * that of a node that is not installed yet. */
json_t *rf_go_live_open(const rf_profile *profile, const json_t *status);

/* A heading and a line for each; "" if there are none. The caller frees it. */
char *rf_go_live_text(const json_t *items);
