/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reading the disks of a highly available guest that is shut down. An open DRBD device cannot be demoted, and Pacemaker
 * fences a node on which that fails. So readers open the storage below DRBD, and check that nothing has written to it.
 */
#pragma once

#include "postinstall/ha/context.h"

/* Keeps `guest start` and `apply` from starting the guest until the lock is released. Succeeds without the lock if the
 * guest runs on this node or has no replicas. Fails unless it otherwise was shut down, with this node as its host. */
int rf_offline_keep(const struct rf_node_guest *guest, struct rf_lock *ret_lock, rf_error **err);

/* For whoever starts the guest: waits up to five minutes for that lock, and takes it. */
int rf_offline_end(struct rf_step_env *env, const char *name, struct rf_lock *ret_lock, rf_error **err);

/* The state of the local replica when reading began. The strings are borrowed from the cluster view. */
struct rf_offline {
    struct rf_replica replica;
    uint64_t written;
};

/* Notes that state. Fails unless the guest is off and the replica is primary and current. */
int rf_offline_begin(const struct rf_replica *replica, struct rf_offline *ret_offline, rf_error **err);

/* The device that holds a disk's qcow2 image. The caller frees it. */
char *rf_offline_device(const struct rf_offline *offline, size_t index);

/* Call it after each read. Fails if the disks may have changed since rf_offline_begin. */
int rf_offline_check(const struct rf_offline *offline, rf_error **err);
