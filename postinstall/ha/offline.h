/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reading the disks of a highly available guest that is shut down. An open DRBD device cannot be demoted, and Pacemaker
 * fences a node on which that fails. So readers open the storage below DRBD, and check that nothing has written to it.
 */
#pragma once

#include "postinstall/ha/context.h"

/* 1 if the guest is read in this way, during which the caller holds the claim of its start; 0 if it runs on this node
 * or has no replicas. Otherwise it fails: the guest was not shut down, or this node is not its host. */
int rf_offline_applies(const struct rf_node_guest *guest, rf_error **err);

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
