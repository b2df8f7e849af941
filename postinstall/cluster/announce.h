/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a member tells the cluster about itself whenever it synchronizes. */
#pragma once

#include "postinstall/cluster/rpc.h"

/*
 * Records, if they changed: the feature levels of this node and of the members that replied in `answers`
 * (rf_cluster_sync's), this node's backup repository and whether it has exported the password, and the sections and alert secrets that the cluster still lacks.
 * Needs only the leader, and does nothing while that is unreachable.
 */
int rf_cluster_announce(const char *root, rf_runner *runner, const json_t *answers, rf_error **err);
