/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starting a guest on this node, from its copy or from a shared pool. */
#pragma once

#include "base/core/json.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/move/decide.h"

struct rf_failover_options {
    bool source_is_off;            /* the administrator's word */
    bool discard_newer;            /* go on although a backup or another copy is newer */
    enum rf_move_peer move_target; /* what the target of an interrupted move has, if that is a third node */
    const json_t *answers;         /* of rf_cluster_sync, which has run before the model was made */
    bool planned;                  /* for a check only: the placement will be confirmed, and a live host will let go */
    const char *kill_at;           /* see struct rf_apply_options */
};

/* Refuses (RF_BAD_MACHINE) a failover to `point` that the cluster's state does not allow. `point` is NULL for
 * a shared pool. Changes nothing. */
int rf_failover_check(const struct rf_node_guest *guest, const json_t *point, const struct rf_failover_options *options,
                      rf_error **err);

/* Places the guest here, makes the copy its disks and starts it like a restored guest. Needs no answer from the former
 * host, even if that is the leader. The caller holds the node lock and the guest's claim. Returns the point,
 * which the caller owns. Repeatable until the cluster has recorded its disks; then `apply` does the rest. A guest
 * in a shared pool continues on its disks, and the result is {"pool"}. */
json_t *rf_failover(const struct rf_node_guest *guest, struct rf_step_env *env,
                    const struct rf_failover_options *options, rf_error **err);

/* Only places the guest here, as lost, so that it can get other disks. Its host is not removed from the cluster, and
 * puts its own disks aside when it returns. */
int rf_failover_place(const struct rf_node_guest *guest, struct rf_step_env *env,
                      const struct rf_failover_options *options, rf_error **err);

/* The guest's host, or its former one after an interrupted failover, if that is another member and not in `answers`. */
const struct rf_cluster_member *rf_failover_silent_host(const struct rf_node_guest *guest, const json_t *answers);

/* Refuses (RF_BAD_MACHINE) unless this node has the memory to start the guest, beside `promised` bytes. */
int rf_failover_check_memory(const struct rf_node_guest *guest, uint64_t promised, rf_error **err);

/* "2026-11-21 14:02 UTC (7 min 05 s old)". The caller frees it. */
char *rf_point_age_text(const json_t *point);

/* A sentence about a backup that is newer than `point`, or, with `if_unsure`, may be; otherwise NULL. The caller frees
 * it. */
char *rf_failover_newer_backup(const struct rf_node_guest *guest, const json_t *point, bool if_unsure);
