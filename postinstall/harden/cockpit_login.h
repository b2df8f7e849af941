/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds the login limit and, if the profile asks for it, TOTP to Cockpit's PAM configuration. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#define RF_COCKPIT_PAM "/etc/pam.d/cockpit"

/* `current` with our lines and no others of ours. NULL if it does not use Debian's common-auth. The caller frees it. */
char *rf_cockpit_pam_text(const char *current, bool totp);

/* What the file has now: "none", "limit" or "totp". NULL if there is no such file. `root` is "" on a node. */
const char *rf_cockpit_login_state(const char *root);

/* Argument: rf_node_model. Seeds are kept when TOTP is turned off. */
extern const struct rf_step_ops rf_step_cockpit_login;
