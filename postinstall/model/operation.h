/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The operations on a guest, and the one table that says which of them may overlap. The table in
 * docs/reference/operations.md is generated from it. All functions are pure.
 */
#pragma once

#include "base/core/error.h"

enum rf_operation {
    RF_OP_BACKUP,
    RF_OP_EXPORT,
    RF_OP_REPLICATE,
    RF_OP_SNAPSHOT,
    RF_OP_ROLLBACK,
    RF_OP_RESIZE,
    RF_OP_UPGRADE,
    RF_OP_APPLY, /* a step that changes the disks, the definition or the settings */
    RF_OP_START, /* also held by whatever keeps a guest off while it opens the disks */
    RF_OP_SHUTDOWN,
    RF_OP_RESTORE,
    RF_OP_IMPORT,
    RF_OP_DELETE,
    RF_OP_MOVE,
    RF_OP_FAILOVER,
    RF_OP_ABANDON,
    RF_OP_RECOVER, /* it runs a restore, import or failover, whose record it leaves */
    RF_OPERATIONS
};

/* What becomes of the second of two operations, from the mildest to the strictest. */
enum rf_verdict { RF_VERDICT_RUN, RF_VERDICT_PREEMPT, RF_VERDICT_WAIT, RF_VERDICT_REFUSE };

struct rf_operation_rules {
    const char *name;        /* in records, lock files and JSON */
    const char *command;     /* without "richtfest" */
    const char *running;     /* a letter for each second operation; see rf_verdict_in */
    const char *interrupted; /* the same once its process is gone; NULL if it leaves no record */
    unsigned refused;        /* the placements that refuse it, as RF_PLACEMENT bits */
    enum rf_code code;       /* of a refusal */
};

extern const struct rf_operation_rules rf_operations[RF_OPERATIONS];

/* The row of a live restore, which goes on after its command has ended. */
extern const char rf_live_restore_row[];

/* The verdict of a row on the operation `second`. */
enum rf_verdict rf_verdict_in(const char *row, enum rf_operation second);

/* The operation with this name, which may be NULL; RF_OPERATIONS if there is none. */
enum rf_operation rf_operation_named(const char *name);
