/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The standby's side of a transfer. It trusts nothing in a request or in the stream. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/replication/stream.h"

/* The guest `name` (may be NULL) if this node is its standby and `caller` its host; otherwise NULL and *err. Pure. */
const struct rf_node_guest *rf_receive_admit(const rf_node_model *model, const char *name, const char *caller,
                                             rf_error **err);

/* Answers the request that precedes a transfer, {"lineage", "replace"}, with {"point"} if there is a copy to build
 * on. Refuses to overwrite the copy of another lineage. The caller owns the result. */
json_t *rf_receive_offer(const struct rf_node_guest *guest, const json_t *request, rf_error **err);

/* Receives one point and answers on the stream, also with the error. Any failure or kill leaves the current point
 * whole. */
int rf_receive(const struct rf_node_guest *guest, struct rf_step_env *env, struct rf_stream *stream,
               const char *kill_at, rf_error **err);
