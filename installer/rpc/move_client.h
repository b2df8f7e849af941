/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs a move on the guest's host, which may be another member, and shows its progress here. */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/move/decide.h"

/* Whether SIGINT, SIGTERM or SIGHUP has cancelled a move that ran in this process. */
bool rf_move_cancelled(void);

/* Fails like rf_move_guest. Takes the node lock of the guest's host, but not while disks are copied. */
int rf_move_dispatch(struct rf_step_env *env, const struct rf_move_request *request, rf_error **err);

/* The host's end of that: reads the request from standard input and writes events. */
int rf_verb_move(const struct rf_rpc_request *request, rf_error **err);
