/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a guest's host and its standby tell each other about the copy, outside of transfers. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

#define RF_COPY_POINT_VERB "copy-point" /* {"guest"} → {"point"}, if the member has a copy */
#define RF_COPY_LOST_VERB "copy-lost"   /* {"guest"}, from the standby */

/* The point of the guest's copy on this node or else on its standby, with "node" added, for the caller to own.
 * *ret_point stays NULL if there is none. Fails if the standby does not answer. */
int rf_copy_locate(const struct rf_node_guest *guest, rf_runner *runner, json_t **ret_point, rf_error **err);

/* On a standby that has no copy and is not receiving one: tells the host. The next call repeats a failed attempt. */
void rf_copy_report_missing(const struct rf_node_guest *guest, rf_runner *runner);
