/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the owner records of shared pools and the cluster's placement in agreement. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Whether the guest is placed on this node, and is not moving. */
bool rf_sharing_is_hosted(const rf_cluster *cluster, const char *name);

/* Publishes what another member needs to take this node's guest over: the owner record, the definition and
 * guests.NAME.pool. Removes the last if the disks have left their shared pool. The caller holds the guest's claim. */
int rf_sharing_publish(const struct rf_node_guest *guest, rf_runner *runner, rf_error **err);

/* Call it before a change to the guest that a failover must know of. If `pool`, or with NULL the guest's pool, is shared,
 * fails unless the leader can distribute the change. */
int rf_sharing_require_leader(const rf_node_model *model, const char *name, const char *pool, rf_error **err);

/* Fails if this node's guest lacks an image, or uses a drive or device that another member would not have. */
int rf_sharing_require_portable(const rf_node_model *model, const char *name, rf_error **err);

/* Fails if an interrupted move has left only some of the guest's disks in a shared pool. */
int rf_sharing_require_together(const struct rf_node_guest *guest, rf_error **err);

/* Fails if the guest is placed on this node, but its readable owner record names another. */
int rf_sharing_check_owner(const struct rf_node_guest *guest, rf_error **err);

/* Fails if a drive or device of this node would stop a failover. Passes while the guest is being changed, and if
 * another alert covers it. */
int rf_sharing_check_drives(const struct rf_node_guest *guest, rf_error **err);

/* Defines the guest from its record, and seizes its disks. */
int rf_sharing_take(rf_libvirt *libvirt, const char *pool, const char *name, rf_error **err);

/* The hook of `cluster sync`. Publishes this node's guests, takes those whose node was replaced or removed, and
 * releases those that another node has taken. */
int rf_sharing_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

/* The step share/GUEST, which publishes. Its argument is the guest. */
extern const struct rf_step_ops rf_step_share;

/* Fails if the profile names a shared pool for the guest, but its disks are in one of this node. */
int rf_sharing_check_pool(const struct rf_node_guest *guest, rf_error **err);

/* Fails if this node has the guest in a shared pool, but the owner record or the cluster state does not say so. */
int rf_sharing_check_published(const struct rf_node_guest *guest, rf_error **err);
