/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A UDP flow keeps its translation while packets refresh its conntrack entry, which a SIP trunk does for ever. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* Deletes the entry of each flow at a public port that `record` (postinstall/network/public_network.h) admits, but
 * forwards elsewhere. A revoked client's entry stays, because the guest's next datagram would open that flow again. */
int rf_udp_flows_redirect(rf_runner *runner, const json_t *record, rf_error **err);
