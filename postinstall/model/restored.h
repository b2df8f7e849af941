/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The mark of a guest whose disk went back in time, kept until its recipe's `after_restore` hook has succeeded. */
#pragma once

#include "postinstall/model/node.h"

/* Sets the mark. `failure` says why the hook failed, or is NULL if it has not run yet. */
int rf_restored_mark(const struct rf_node_guest *guest, const char *failure, rf_error **err);

/* Removes the mark. Repeatable. */
int rf_restored_clear(const struct rf_node_guest *guest, rf_error **err);

/* Whether the guest is marked, and its recipe has that hook or its domain has revoked a user's access. */
bool rf_restored_pending(const struct rf_node_guest *guest);

/* Why the pending hook failed, or NULL. The caller frees it. */
char *rf_restored_failure(const struct rf_node_guest *guest);
