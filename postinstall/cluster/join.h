/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The joining node's side of a join. */
#pragma once

#include "base/run/command.h"
#include "postinstall/cluster/ticket.h"

/* Joins with the ticket and activates the cluster's bundle, which replaces the shared sections of the stored profile.
 * Repeatable after an interruption at any point. RF_FAILED is worth a retry; the other codes are refusals. */
int rf_cluster_join(const char *root, rf_runner *runner, const struct rf_ticket *ticket, rf_error **err);

/* The same with the ticket that the installer stored, if there is one. Deletes it on success. */
int rf_cluster_join_stored(const char *root, rf_runner *runner, rf_error **err);
