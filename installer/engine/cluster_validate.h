/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Before a profile is published: does every member accept it? */
#pragma once

#include "postinstall/cluster/rpc.h"

/* RF_BAD_PROFILE, with the member and the key, if one would reject `patch` (rf_publish_changes'). The members that
 * answered the last synchronization are asked; one of level 0 cannot be, and is judged by its release's keys. */
int rf_cluster_validate(const rf_cluster *cluster, rf_runner *runner, const json_t *patch, rf_error **err);

/* The verb "validate". */
int rf_verb_validate(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
