/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What all parts of high availability work with. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/cluster/pacemaker_state.h"
#include "postinstall/model/node.h"
#include "postinstall/model/replica.h"

#define RF_HA_RETIRED "ha_retired" /* in the bundle's settings: the volumes that every node may delete */
#define RF_HA_VOTES 3

/* The model's view of the cluster is as old as the plan, so this has its own. */
struct rf_ha {
    const rf_node_model *model;
    struct rf_step_env *env;
    rf_cluster *cluster;
};

/* Replaces ha->cluster with the stored state, which invalidates every rf_replica read from it. */
int rf_ha_reload(struct rf_ha *ha, rf_error **err);
void rf_ha_clear(struct rf_ha *ha);
#define rf_autoha RF_CLEANUP(rf_ha_clear)

/* Waits for the node-local lock KIND-NAME. */
int rf_ha_lock(const char *kind, const char *name, struct rf_lock *ret_lock, rf_error **err);

/* The same without waiting: 1 taken, 0 held by someone else. */
int rf_ha_try_lock(const char *kind, const char *name, struct rf_lock *ret_lock, rf_error **err);

/* For polling loops: sleeps briefly, and returns false once rf_now() has passed `deadline`. */
bool rf_ha_pause(double deadline);

/* Merges `change` (consumed) into guests.NAME, provided that the volume and the placement are still the same. */
int rf_ha_update_guest(const rf_cluster *cluster, rf_runner *runner, const struct rf_replica *replica, json_t *change,
                       bool minority, rf_error **err);

/* The same for guests.NAME.ha, and for its state, with a majority. */
int rf_ha_change(const struct rf_ha *ha, const struct rf_replica *replica, json_t *change, rf_error **err);
int rf_ha_set_state(const struct rf_ha *ha, const struct rf_replica *replica, enum rf_replica_state state,
                    rf_error **err);

struct rf_retirement {
    json_t *keep;        /* {NODE: true} for the nodes that keep their storage; or NULL */
    const char *without; /* a fenced node, which does not count towards the majority; or NULL */
};

/* Removes guests.NAME.ha, places the guest on this node and releases the volume for deletion. `how` may be NULL. */
int rf_ha_retire(const struct rf_ha *ha, const struct rf_replica *replica, const struct rf_retirement *how,
                 rf_error **err);

/* Reloads, and fails unless the guest has an entry. */
int rf_ha_find(struct rf_ha *ha, const char *name, struct rf_replica *ret_replica, rf_error **err);

/* The name of an image file from the end of its copy until both replicas are in sync, and while it is being
 * copied back. The caller frees it. */
char *rf_ha_original_path(const char *root, const char *volume, size_t index);

/* Deletes those files. */
int rf_ha_remove_originals(const char *volume, rf_error **err);
