/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The decisions of moving a guest. Pure. */
#pragma once

#include "postinstall/model/cluster.h"

struct rf_move_request {
    const char *guest, *target;
    bool offline;        /* shut a running guest down for the move */
    bool drop_snapshots; /* a live copy may discard the administrator's snapshots */
    uint64_t bandwidth;  /* bytes per second; 0: cluster.bandwidth, or unlimited without it */
    bool allow_offline;  /* move offline if a live move is refused or does not converge */
    const char *pool;    /* for the disks on the target; NULL: each goes to a pool with its present one's name */
    size_t disk;         /* only this one goes to `pool`, counted from 1; 0: all */
};

enum rf_move_kind {
    RF_MOVE_LIVE,
    RF_MOVE_OFFLINE,
    RF_MOVE_REPLICATED,
    RF_MOVE_REPLICATED_OFFLINE,
    RF_MOVE_INCREMENT,
    RF_MOVE_POOLED,
    RF_MOVE_POOLED_OFFLINE,
    RF_MOVE_POOLED_HA,
    RF_MOVE_POOLED_HA_OFFLINE,
};

/* What the source knows about the guest. */
struct rf_move_subject {
    bool settled, replicated;
    bool pooled; /* its disks are in a shared pool */
    bool active, running;
    bool iso;
    bool data_disks, tpm;
    bool old_target;       /* it runs a release that moves only a boot disk and UEFI variables */
    bool standby;          /* the target has a recent copy from replication */
    const char *snapshots; /* the names of the administrator's and of those that undo a rollback, or NULL */
};

/* Refuses (RF_BAD_MACHINE) a guest that is not placed or is moving already, and a target that cannot take guests. */
int rf_move_check_request(const rf_cluster *cluster, const struct rf_move_request *request, rf_error **err);

/* Returns an rf_move_kind, or refuses (RF_BAD_MACHINE). */
int rf_move_choose(const struct rf_move_request *request, const struct rf_move_subject *subject, rf_error **err);

/* The source's journal. The target runs a guest only after the source has durably released it. */
enum rf_move_phase { RF_MOVE_UNRECORDED, RF_MOVE_BEGUN, RF_MOVE_RELEASED };

/* The target's answer about one move. */
enum rf_move_peer {
    RF_PEER_UNKNOWN,   /* not asked, or unreachable */
    RF_PEER_NOTHING,   /* has no copy */
    RF_PEER_RECEIVING, /* has a copy that may be incomplete */
    RF_PEER_PAUSED,    /* has the disk and the memory, and waits to be resumed */
    RF_PEER_ARRIVED,   /* has taken the guest over */
};

enum rf_move_action {
    RF_MOVE_WAIT,     /* the other node decides, or must answer first */
    RF_MOVE_COMPLETE, /* the target runs the guest */
    RF_MOVE_UNDO,     /* the source keeps the guest, and the target deletes its copy */
    RF_MOVE_CLEAN,    /* the cluster has recorded the move; remove what is left of it */
};

struct rf_move_source_state {
    enum rf_move_phase phase;
    bool revoked;  /* a replicated move that high availability has ended */
    bool placed;   /* the bundle places the guest on the source */
    bool migrated; /* libvirt stopped it there because a migration completed */
    enum rf_move_peer peer;
};

struct rf_move_target_state {
    bool shared;    /* a replicated move, which high availability ends if the source fails */
    bool arrived;   /* by its journal, or because the guest runs there */
    bool intended;  /* the bundle still lists this move */
    bool at_source; /* the bundle places the guest on the move's source */
    bool here;
};

/* How each node resolves an interrupted copy. */
enum rf_move_action rf_move_source_action(const struct rf_move_source_state *state);
enum rf_move_action rf_move_target_action(const struct rf_move_target_state *state);

/* Whether `node` takes no guests. */
bool rf_node_drained(const rf_cluster *cluster, const char *node);

/* The ids of the members that may take guests from `node`, most free memory first. `room` is {ID: bytes} for those
 * that answered. The caller owns the array. */
json_t *rf_drain_targets(const rf_cluster *cluster, const char *node, const json_t *room);
