/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeping the members' feature levels in the bundle current. */
#pragma once

#include "postinstall/cluster/rpc.h"

/* Records the levels of this node and of the members that replied in `answers` (rf_cluster_sync's), if they changed.
 * A member that was rolled back to level 0 records nothing itself, so its peers do it. Needs only the leader, and
 * does nothing while that is unreachable. */
int rf_cluster_record_levels(const char *root, rf_runner *runner, const json_t *answers, rf_error **err);
