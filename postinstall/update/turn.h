/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lets one cluster member at a time update or reboot. A member first records its claim, then asks the others for theirs;
 * of two that start together, at least one backs off. The claim survives a reboot and is released only by a healthy
 * member, so a bad update stops at the first node.
 */
#pragma once

#include "postinstall/cluster/rpc.h"

/* Takes the turn, storing `note` (an object) with it. RF_BAD_MACHINE if a member has it or does not answer. */
int rf_turn_take(const rf_cluster *cluster, rf_runner *runner, const json_t *note, rf_error **err);

/* RF_BAD_MACHINE if a member other than `without` has the turn, or does not answer. */
int rf_turn_require_free(const rf_cluster *cluster, rf_runner *runner, const char *without, rf_error **err);

/* The decision alone, from rf_rpc_all's answers. Pure. */
int rf_turn_judge(const json_t *answers, rf_error **err);

/* The note if this node has the turn, else NULL. The caller owns it. */
json_t *rf_turn_held(const char *root);

/* Stores a detail of the turn beside the note's own keys: "command", "update" (it covers an update or its reboot),
 * "left" (the node went out of service), "ceph" (it has set `noout`) or "waiting" (why the turn is not passed on).
 * Consumes `value`. Does nothing if this node does not have the turn. */
int rf_turn_record(const char *root, const char *key, json_t *value, rf_error **err);

/* Such a detail in a note (may be NULL), or NULL. Pure. */
const json_t *rf_turn_detail(const json_t *note, const char *key);

/* For `status`: the details and "since"; NULL if this node does not have the turn. The caller owns it. */
json_t *rf_turn_status(const char *root);

/* Succeeds if this node does not have the turn. */
int rf_turn_release(const char *root, rf_error **err);

/* The verb "update-turn": {"held": BOOL}. */
int rf_verb_update_turn(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
