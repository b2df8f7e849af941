/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether the running sshd may use other settings than its configuration files have. */
#pragma once

#include "postinstall/model/node.h"

/* Whether the file or directory has changed since sshd last read its configuration. False if sshd does not run. */
bool rf_sshd_predates(const rf_node_model *model, const char *path);

/* Whether sshd has, or will get at its next start, arguments that override its configuration. */
bool rf_sshd_has_overrides(const rf_node_model *model);
