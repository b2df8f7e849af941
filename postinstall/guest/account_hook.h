/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A recipe's `account` hook: one JSON request on standard input, one reply on standard output. No snapshot is taken. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

struct rf_hook {
    const char *name;
    const json_t *argv;
};

/* The same as rf_account_call for another hook with this protocol. */
json_t *rf_hook_call(const struct rf_node_guest *guest, rf_agent *agent, const struct rf_hook *hook,
                     const json_t *request, unsigned seconds, rf_error **err);

/* Runs the hook once, and returns its reply, which the caller owns. The error is RF_USAGE if the guest refused the
 * request. After any other error, the request may have been carried out. */
json_t *rf_account_call(const struct rf_node_guest *guest, rf_agent *agent, const json_t *request, unsigned seconds,
                        rf_error **err);

/* Has a local guest apply its domain's revocations, retrying for `patience` seconds, and records the outcome. Does
 * nothing for a guest without a domain or hook. Needs no node lock. Repeatable. */
int rf_account_sync(const struct rf_node_guest *guest, rf_agent *agent, unsigned patience, rf_error **err);

/* The hook may defer work that needs the network or much time; the guest then stays pending. Here that is an error. */
int rf_account_sync_fully(const struct rf_node_guest *guest, rf_agent *agent, rf_error **err);

/* The same if any are pending. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_accounts;
