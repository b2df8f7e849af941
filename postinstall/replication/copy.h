/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest's copy on its standby: a directory in the pool with the disks, the record and point.json. The next point is
 * built beside it, and one rename exchanges the two. docs/reference/replication.md defines the format.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/node.h"

#define RF_COPIES_DIR RF_POOL_DIR "/copies"
#define RF_COPY_RUN_DIR RF_RUN_DIR "/replication"

enum rf_copy_slot { RF_COPY_CURRENT, RF_COPY_NEXT };

/* The slot's directory, one of its disks, and the directory of its record. The caller frees them. */
char *rf_copy_directory(const rf_node_model *model, const char *name, enum rf_copy_slot slot);
char *rf_copy_disk(const rf_node_model *model, const char *name, enum rf_copy_slot slot, size_t index);
char *rf_copy_record(const rf_node_model *model, const char *name, enum rf_copy_slot slot);

/* The images that the current copy may have. */
struct rf_guest_disks rf_copy_disks(const rf_node_model *model, const char *name);

/* Fails unless `point` describes a point of guest `name` in a format that this release knows. Pure. */
int rf_point_check(const json_t *point, const char *name, rf_error **err);

/* The number of its disks, and the size of one in bytes. */
size_t rf_point_disks(const json_t *point);
uint64_t rf_point_size(const json_t *point, size_t index);

/* The point of the current copy, which the caller owns. NULL and *err if there is none, or it is incomplete. */
json_t *rf_copy_point(const rf_node_model *model, const char *name, rf_error **err);

/* For a copy without such a point: a "damaged" point for the images that it has left, which may still have the newest
 * writes; NULL if there are none. rf_copy_held returns whichever of the two exists. The caller owns them. */
json_t *rf_copy_remains(const rf_node_model *model, const char *name);
json_t *rf_copy_held(const rf_node_model *model, const char *name);

/* Creates the directory of the next point, or empties it except for the first `disks` disks. */
int rf_copy_begin(const rf_node_model *model, const char *name, size_t disks, rf_error **err);

/* Flushes the next point, makes it the current one and deletes the former. The caller holds both locks. */
int rf_copy_switch(const rf_node_model *model, const json_t *point, rf_error **err);

/* The fork of the guest's `lineage`, to compare a copy with. For the copy of another disk, which has nothing but writes
 * that the guest lacks, one that leaves everything behind. Pure. */
struct rf_fork rf_copy_fork_for(const json_t *point, struct rf_lineage lineage);

/* Call it before the current copy is replaced or deleted. If the copy has writes that the guest's `present` history
 * lacks, gives its disks names in the pool, as a kept set, and returns 1. The caller holds RF_COPY_POINT.
 * Repeatable. */
int rf_copy_retire(const rf_node_model *model, struct rf_step_env *env, const char *name, struct rf_lineage present,
                   rf_error **err);

/* Deletes a slot. Repeatable. */
int rf_copy_remove(const rf_node_model *model, const char *name, enum rf_copy_slot slot, rf_error **err);

/* Records that the present files are those of the current `point`. The caller holds RF_COPY_POINT. */
int rf_copy_accept_changes(const rf_node_model *model, const json_t *point, rf_error **err);

/* Whether a file of this node's copy, which has this point, has changed after its transfer, as by a repair. */
bool rf_copy_modified(const rf_node_model *model, const json_t *point);

/* Whether the copy is missing (`point` is NULL), or was modified other than by a transfer or move. */
bool rf_copy_unusable(const rf_node_model *model, const char *name, const json_t *point);

/* Fails if an image of this node's copy, which has this point, is damaged. */
int rf_copy_require_intact(const rf_node_model *model, rf_runner *runner, const json_t *point, rf_error **err);

/* Removes the current copy under its point lock. */
int rf_copy_drop(const rf_node_model *model, const char *name, rf_error **err);

/* The guests that have an entry NAME or NAME.* in `directory`, as the keys of an object that the caller owns. */
json_t *rf_copy_names_in(const rf_node_model *model, const char *directory);

enum rf_copy_lock {
    RF_COPY_TRANSFER, /* held during a transfer, on both nodes; it covers RF_COPY_NEXT */
    RF_COPY_POINT,    /* held while RF_COPY_CURRENT is read or replaced; taken second */
};

/* Returns 1 if the lock was taken, or 0 if it is busy and `wait` is false. */
int rf_copy_lock(const rf_node_model *model, const char *name, enum rf_copy_lock lock, bool wait,
                 struct rf_lock *ret_lock, rf_error **err);

/* Whether a process holds RF_COPY_TRANSFER. */
bool rf_copy_transferring(const rf_node_model *model, const char *name);

/* {GUEST: point} for all of this node's copies. The caller owns it. */
json_t *rf_copy_points(const rf_node_model *model);
