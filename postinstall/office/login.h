/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stores a login (postinstall/model/logins.h) for the whole cluster. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/logins.h"

/* In a cluster, through the leader. */
int rf_login_set(const rf_node_model *model, rf_runner *runner, const char *file, const json_t *account,
                 const char *password, rf_error **err);
