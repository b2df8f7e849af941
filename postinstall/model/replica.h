/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The replicated disks of a highly available guest, as recorded in guests.NAME.ha of the cluster's bundle. */
#pragma once

#include "postinstall/model/cluster.h"
#include "profiles/schema/profile.h"

/* A guest's boot disk has a minor number below this. Each further disk adds it once more, so the boot disk's number
 * reserves the others. */
#define RF_DRBD_MINORS 256

enum rf_replica_state {
    RF_REPLICA_ENABLING,  /* the image file is still the guest's disk */
    RF_REPLICA_ACTIVE,    /* Pacemaker runs the guest on DRBD */
    RF_REPLICA_DISABLING, /* Pacemaker keeps the guest off while DRBD is copied back to a file */
};

/* The strings are borrowed from the cluster view. */
struct rf_replica {
    const char *guest;
    const char *volume; /* "crm-1a2b3c4d": names the DRBD resource and its storage; never reused */
    const char *pool;   /* its shared pool, or NULL. With one, there is no DRBD: `nodes` are "" and `disks` is 0. */
    const char *nodes[2];
    const char *host; /* the recorded placement, which lags behind a failover */
    enum rf_replica_state state;
    unsigned minor;                     /* of the boot disk */
    size_t disks;                       /* the volumes of the DRBD resource */
    uint64_t sizes[RF_GUEST_DISKS_MAX]; /* "size", then "data_sizes" */
    bool moving;
    bool left;      /* the guest has left the profile: "stopped" in the bundle */
    bool shut_down; /* by `guest shutdown` */
    size_t adding;  /* while disks are being added, the number of those that are ready; otherwise 0 */
    bool stopped;   /* for any of these three reasons, Pacemaker keeps the guest off */
};

/* False if the guest has no such entry or `cluster` is NULL. */
bool rf_replica_find(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica);

/* The same, but also false while the image file is still the guest's disk. */
bool rf_replica_in_use(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica);

/* The same, but also false for a guest in a shared pool. */
bool rf_replica_on_drbd(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica);

/* Whether another node can continue with the guest's present disks, by DRBD or from a shared pool. */
bool rf_guest_outlives_node(const rf_cluster *cluster, const char *name);

/* Iterates over all entries; *cursor starts at 0. */
bool rf_replica_next(const rf_cluster *cluster, size_t *cursor, struct rf_replica *ret_replica);

/* The volumes' sizes as a merge patch, {"size", "data_sizes"}, which the caller owns; and reading them. */
json_t *rf_replica_sizes(const struct rf_replica *replica);
void rf_replica_read_sizes(struct rf_replica *replica, const json_t *object);

/* The minor number of a disk, and its device: "/dev/drbd0". The caller frees it. */
unsigned rf_replica_minor(const struct rf_replica *replica, size_t index);
char *rf_replica_device(const struct rf_replica *replica, size_t index);

/* The node with the other copy; NULL if `node` (may be NULL) holds none. */
const char *rf_replica_peer(const struct rf_replica *replica, const char *node);

/* The value of "state" in the bundle. */
const char *rf_replica_state_name(enum rf_replica_state state);
