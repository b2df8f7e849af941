/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Founding a cluster again after all its nodes were lost. The installer leaves RF_CLUSTER_RECOVERY on each node:
 *
 *   the founder   {"mesh_key", "host_seed", "bundle": {"members", "tickets", "guests", "settings", "secrets"}}
 *   the others    {"mesh_key", "ticket_key"}, beside their ticket
 *
 * In the first bundle, the other members have no keys, as if they were being replaced, and each guest with a backup is
 * lost and has "restore": {"snapshot": ID} or {"before": TIME}. Its host then restores it
 * (postinstall/operations/recover.h).
 */
#pragma once

#include "postinstall/model/cluster.h"

/* What an identity holds of the cluster: {"members": {ID: INDEX}, "guests": {NAME: {"node", "address"}}, "settings",
 * "alerts", "mesh_key"}. `state` is RF_STATE_DIR. NULL unless the node is a member. The caller owns it. */
json_t *rf_recovery_record(const char *state);

/* The names of the guests placed on this node, in one string that changes with them; NULL for NULL. Pure. */
char *rf_recovery_hosted(const rf_cluster *cluster);

/* Whether this node founds or joins a cluster that is being recovered. */
bool rf_recovery_pending(const char *root);

/* rf_cluster_keys, with the recovered ones. `ticket_key` is the public key of the ticket in use, or NULL for founding.
 * With an administrator's ticket all keys are new, because the former machine may still have its own. */
json_t *rf_recovery_keys(const char *root, const char *ticket_key, rf_error **err);

/* Adds the recovered state, if any, to the founder's first bundle. Its tickets are valid from now on. */
void rf_recovery_extend(const char *root, json_t *bundle);

/* Removes the file once the node is a member. */
int rf_recovery_finish(const char *root, rf_error **err);
