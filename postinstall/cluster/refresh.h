/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Bringing a node up to date with its cluster: the first thing that `apply` and `cluster sync` do. */
#pragma once

#include "postinstall/cluster/rpc.h"

#define RF_CLUSTER_STALE "stale" /* setting: the former hosts of deleted guests that have yet to learn of a failover */

/* Starts the cluster's SSH service with the stored bundle's settings and opens its port; stops it on a removed node. */
int rf_cluster_listen(const char *root, rf_runner *runner, rf_error **err);

/* Joins if a ticket is stored; otherwise fetches the newest bundle, and confirms the placement once a majority has
 * answered. Does nothing on a node with neither. *ret_answers (optional) is as for rf_cluster_sync, or stays NULL. */
int rf_cluster_refresh(const char *root, rf_runner *runner, json_t **ret_answers, rf_error **err);

/* Tells the leader about lost guests of this node that have a disk again. */
int rf_cluster_report_restored(const rf_cluster *cluster, rf_runner *runner, rf_error **err);

/* The same for one guest that has a disk, or is marked to get one from its backup. */
int rf_cluster_report_found(const rf_cluster *cluster, rf_runner *runner, const char *name, rf_error **err);

/* Drops a deleted guest's placement, address and records from the cluster. */
int rf_cluster_forget_guest(const rf_cluster *cluster, rf_runner *runner, const char *name, rf_error **err);

/* Fails (RF_BAD_MACHINE) if this node's placement is unconfirmed, and a guest of its own has a standby that is not in
 * `answers` and may have failed it over. Call it before anything that confirms the placement without that standby. */
int rf_cluster_refuse_stale(const rf_cluster *cluster, const json_t *answers, rf_error **err);
