/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Remembers under which conditions each login probe last passed, so that `apply` repeats only the logins that a change
 * may have affected. The records last until the node reboots; a missing one only causes a repetition.
 */
#pragma once

#include "postinstall/model/node.h"
#include "postinstall/probe/probe.h"

#define RF_LOGIN_PASS_SECONDS 3600

/* Call before a probe runs, so that a change during the probe invalidates its result. Returns the argument for
 * rf_login_pass_end, which the caller owns; NULL for a probe that is always repeated. */
json_t *rf_login_pass_begin(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe);

/* Call after every probe. A failure of any probe invalidates the logins of the guest and of its members. */
void rf_login_pass_end(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, json_t *pass,
                       enum rf_health health, const char *words);

/* Whether the login passed within RF_LOGIN_PASS_SECONDS before `now` (rf_now), and nothing has changed or failed
 * since. */
bool rf_login_pass_valid(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double now);

/* The login's words if this process saw it pass after `since` (rf_now) and nothing has changed, even if another probe
 * has failed; else NULL. The caller frees them. */
char *rf_login_pass_since(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double since);
