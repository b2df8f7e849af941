/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The record of an operation that has begun to change a guest and has not ended:
 *   {"format": 1, "operation", "since", "snapshot", ...}
 * It is kept outside the guest's state, which the cluster shares and which a restore replaces. That of a highly
 * available guest has a duplicate there, so that it follows a failover. Only the holder of the operation's claim writes
 * it. docs/reference/operations.md defines the format.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/paths.h"
#include "postinstall/model/node.h"
#include "postinstall/model/operation.h"

#define RF_OPERATIONS_DIR RF_STATE_DIR "/operations"

/* The guest's record, which the caller owns; NULL if it has none. One that cannot be read is an empty object. */
json_t *rf_operation_load(const char *root, const char *name);

/* The operation of a record; RF_OPERATIONS for NULL and for one that this release does not know. */
enum rf_operation rf_operation_of(const json_t *record);

/* Whether the record is of a restore that the installer or a cluster's recovery has left to `apply`. */
bool rf_operation_scheduled(const json_t *record);

/* Whether every member has the record, which concerns only the guest's host. */
bool rf_operation_shared(const json_t *record);

/* That host, if the record is shared and it is another node; otherwise NULL. Borrowed. */
const char *rf_operation_other_host(const rf_node_model *model, const char *name, const json_t *record);

/* A new record with the members of `details`, which is taken over and may be NULL. The caller owns it. */
json_t *rf_operation_new(enum rf_operation operation, json_t *details);

/* Stores the record durably below `state` (RF_STATE_DIR), in place of any other. */
int rf_operation_store(const char *state, const char *name, const json_t *record, rf_error **err);

/* The same on a node. A NULL record removes the stored one. */
int rf_operation_save(const rf_node_model *model, const char *name, const json_t *record, rf_error **err);

/* Makes the record a local one again. Call it once the guest has no replicas, before its state is replaced. */
int rf_operation_unshare(const rf_node_model *model, const char *name, rf_error **err);

/* Stores a new record. */
int rf_operation_begin(const rf_node_model *model, const char *name, enum rf_operation operation, json_t *details,
                       rf_error **err);

/* What the unfinished operation means for the guest, and how to end it. The caller frees it. Pure. */
char *rf_operation_advice(const char *name, const json_t *record);
