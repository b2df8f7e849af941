/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The sudo rules that depend on the profile: `access.passwordless_export: false` and `access.fleet: true`. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* sudo reads it after /etc/sudoers.d/richtfest, and the last matching rule wins. */
#define RF_EXPORT_SUDOERS "/etc/sudoers.d/richtfest-export"

/* The file's text, or NULL if the profile needs none. Pure. */
const char *rf_export_password_rule(const rf_profile *profile);

/* Writes or removes the file. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_export_password;
