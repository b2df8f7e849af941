/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The PAM rules that record logins by SSH, Cockpit and the console in the audit log. */
#pragma once

#include "postinstall/model/node.h"

/* True also if the root has no PAM configuration. */
bool rf_login_hook_installed(const rf_node_model *model);
int rf_login_hook_install(const rf_node_model *model, rf_error **err);
