/* SPDX-License-Identifier: GPL-3.0-or-later */
/* This node's replicas: preparing, growing and deleting them. */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/ha/context.h"

/* Prepares storage and configuration for every replica that the bundle gives this node, and deletes retired ones. One
 * that fails does not hold up the others. */
int rf_replicas_prepare(const struct rf_ha *ha, rf_error **err);
int rf_replicas_purge(const struct rf_ha *ha, rf_error **err);

/* On the host of a guest that is being enabled: creates both replicas, empty, and brings DRBD up. */
int rf_replicas_create(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);

/* On the host, for adding disks: allocates the storage of `replica` on both nodes before the bundle lists it; and
 * brings all of its volumes up on both. */
int rf_replicas_reserve(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);
int rf_replicas_bring_up(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);

/* On the host: enlarges both replicas if the reserve is running out, and resumes a guest that ran out of space. */
int rf_replicas_grow(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);

/* Why the last rf_replicas_grow on this node failed, or NULL. The caller frees it. */
char *rf_replicas_growth_problem(const char *volume);

/* The verb "ha-prepare": the peer's half of these. */
int rf_verb_ha_prepare(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
