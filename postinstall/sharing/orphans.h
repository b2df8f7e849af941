/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which images in a shared pool no member of the cluster needs. */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/model/node.h"

/* Removes from `orphans` of a shared pool the images that another member may use, according to the cluster state. */
int rf_sharing_spare_used(const char *pool, json_t *orphans, rf_error **err);

/* Removes those that the other members' virtual machines use now. Fails unless every member answers. */
int rf_sharing_ask_members(const rf_cluster *cluster, const char *pool, json_t *orphans, rf_error **err);

/* Fails if any member's guest lacks one of its files in this shared pool, or has run on a renamed one. */
int rf_sharing_require_files(const rf_node_model *model, const char *pool, rf_error **err);

/* {"pool": NAME, "images": [PATH]}: returns those of the images that a virtual machine on this node uses. */
#define RF_USED_VERB "pool-used"
int rf_verb_pool_used(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
