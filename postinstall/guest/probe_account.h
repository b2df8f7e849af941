/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A member's own probe accounts, whose password no other member learns. The member keeps that password as
 * RF_SECRET_PROBE only while its domain controller has the accounts; without it, its probes use the shared account.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* Whether the recipes of the guest and of its domain controller both set `probe_account: own`. */
bool rf_probe_account_wanted(const struct rf_node_guest *guest);

/* Whether the guest should have its own accounts and does not yet. */
bool rf_probe_account_missing(const struct rf_node_guest *guest);

/* Creates the accounts through the domain controller's agent, if they are wanted. A domain controller with older
 * programs is no error: the member then uses the shared account. Repeatable. */
int rf_probe_account_ensure(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *directory,
                            unsigned seconds, rf_error **err);

/* The password to set: the kept one, or a new one if there is none or it is being rotated. The caller frees it. */
char *rf_probe_account_password(const struct rf_node_guest *guest);

/* rf_step_secret for a member whose seed is written before its enrolment: it also chooses this account's password. */
extern const struct rf_step_ops rf_step_secret_early;
