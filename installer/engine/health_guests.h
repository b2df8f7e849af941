/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guests' part of the health report, in the same form whether or not libvirt was asked. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

#include <time.h>

/*
 * {"guests": [{"name", "hostname", "expires", "certificate_warning", "ha"}]} for all guests of `model`, which is NULL
 * if their records cannot be read. This node's guests also have "healthy", "stale", "cause" (if unhealthy), "outage"
 * (once `watch-guests` has confirmed that) and "condition" (rf_guest_condition, rf_vpn_users_problems). `asked`
 * (rf_node_status_json, or NULL) takes precedence over the records. The caller owns the result.
 */
json_t *rf_health_guests(const rf_node_model *model, const json_t *asked, rf_runner *runner, time_t now);
