/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is wrong with high availability apart from a guest's protection: the front role, links, timers and failovers. */
#pragma once

#include "postinstall/ha/context.h"

#include <time.h>

/* {"problems": [{"key", "message", "fails"}]}; NULL if the cluster has no high availability. The caller owns it. */
json_t *rf_ha_problems(const rf_node_model *model, rf_runner *runner, time_t now);

/* The value for guests.NAME.ha.failover when Pacemaker has restarted the guest on another node than its recorded host.
 * Every member reports it for a day. The caller owns it. */
json_t *rf_ha_failover_record(const struct rf_replica *replica, const char *node, time_t now);
