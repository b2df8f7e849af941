/* SPDX-License-Identifier: GPL-3.0-or-later */
/* High availability for a guest in a shared pool: Pacemaker starts it on any member, which seizes its disks. */
#pragma once

#include "postinstall/ha/context.h"

/* Hands the guest to Pacemaker, without a restart. The caller holds its claim. */
int rf_pooled_enable(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err);

/* Before a start: makes this node the owner, unless it is. */
int rf_pooled_take(rf_libvirt *libvirt, const struct rf_replica *replica, rf_error **err);

/* Like rf_ha_move_begin and rf_ha_move_end. */
int rf_pooled_move_begin(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *target,
                         rf_error **err);
int rf_pooled_move_end(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *host,
                       rf_error **err);

/* Ends a move whose other node is down, and takes over a guest that is kept off and whose node is down. Returns 1 if
 * the bundle should place the guest on this node. */
int rf_pooled_follow(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                     rf_error **err);

/* Removes the resources of such guests that are no longer highly available. */
int rf_pooled_purge(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, rf_error **err);
