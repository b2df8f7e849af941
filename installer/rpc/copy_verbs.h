/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The verbs that a replicated guest's host and its standby call on each other. */
#pragma once

#include "postinstall/cluster/rpc.h"

/* "copy-offer" and the stream "copy-receive GUEST" (postinstall/replication/receive.h), and a move's "copy-adopt". */
int rf_verb_copy_offer(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_copy_receive(const struct rf_rpc_request *request, rf_error **err);
int rf_verb_copy_adopt(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* The verbs of postinstall/replication/inquiry.h. */
int rf_verb_copy_point(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_copy_kept(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_copy_lost(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_copy_source(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_copy_drop(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);

/* See rf_recovery_serve. */
int rf_verb_guest_recover(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
