/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The preconditions of the operations on a guest. postinstall/admission/require.c has one row for each, which names the
 * actions that it refuses. An operation calls rf_require once it has its claim, and before it changes anything.
 */
#pragma once

#include "postinstall/model/node.h"

/* Finer than the claims of postinstall/model/operation.h, because variants of one operation need different things. */
enum rf_action {
    RF_DO_BACKUP,
    RF_DO_CONFIRM,
    RF_DO_EXPORT,
    RF_DO_EXPORT_LISTED, /* through QEMU, or while one is detached */
    RF_DO_CLONE,
    RF_DO_CLONE_INTO,
    RF_DO_REPLICATE,
    RF_DO_SNAPSHOT,
    RF_DO_DELETE_SNAPSHOT,
    RF_DO_ROLLBACK,
    RF_DO_RESIZE,
    RF_DO_UPGRADE,
    RF_DO_ANSWER_FILE,
    RF_DO_START,
    RF_DO_START_HA,
    RF_DO_SHUTDOWN,
    RF_DO_REPLACE,  /* restore, import, recover */
    RF_DO_DISPLACE, /* the part of those that gives up the present disks */
    RF_DO_RELEASE,  /* before a deletion */
    RF_DO_DELETE,
    RF_DO_ABANDON,
    RF_DO_MOVE,
    RF_DO_POOL_MOVE,
    RF_DO_FAILOVER,
    RF_DO_PREPARE_HA,
    RF_DO_ENABLE_HA,
    RF_DO_PRUNE, /* of a pool in which the guest has a disk */
    RF_ACTIONS
};

/* Fails with the first precondition of the action that guest `name` does not meet, and its remedy. */
int rf_require(const rf_node_model *model, const char *name, enum rf_action action, rf_error **err);

/* The manual's page about them, which the caller frees. */
char *rf_require_reference(void);
