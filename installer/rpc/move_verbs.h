/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What other members ask of this node during `guest move` and `cluster drain`. */
#pragma once

#include "postinstall/cluster/rpc.h"

/* The target's side; see postinstall/move/target.h. */
int rf_verb_move_check(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_move_prepare(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_move_checksum(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_move_state(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_move_arrive(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_move_discard(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* The stream of postinstall/move/transfer.h. */
int rf_verb_move_receive(const struct rf_rpc_request *request, rf_error **err);

/* {"memory": bytes that further guests may take} */
int rf_verb_move_room(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* Makes this node the leader. */
int rf_verb_drain_lead(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* Connects the stream to this node's libvirt. */
int rf_verb_libvirt(const struct rf_rpc_request *request, rf_error **err);
