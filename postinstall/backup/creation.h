/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates a repository on one member at a time. Two concurrent runs of `restic init` leave two master keys, after which
 * the repository may not open. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/cluster/rpc.h"

#define RF_CREATING_VERB "backup-creating" /* → {"creating"} */

/* rf_restic_survey, but creation waits while another member creates a repository. It does not wait for members that are
 * unreachable or run release 0.2.0 or older. */
json_t *rf_repository_list(const rf_node_model *model, const rf_restic *restic, bool create, json_t *unreadable,
                           rf_error **err);

/* Answers whether this node is creating a repository, or is about to. */
int rf_verb_backup_creating(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
