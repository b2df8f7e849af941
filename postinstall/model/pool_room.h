/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The room that is left in the guests' pool, shared by the lanes: each asks before it writes, and what it may still write is nobody else's.
 * 2 GiB are left alone, in a small pool a sixteenth of it (256 MiB at least): the running guests' disks are sparse and grow into it, and stop where they can't.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* A promise, held while something is written to `path`. */
struct rf_pool_share {
    struct rf_pool_room *room;
    char *path;
    uint64_t bytes; /* what may be written: as asked for, or less */
    uint64_t begun; /* what the file took before */
    struct rf_pool_share *next;
};

/* Promises `bytes` for the file at `path` (it need not be there), whose growth is taken off the promise. Where others hold so much that it
 * would not fit, it waits until they are done, and says so: it blocks as long as their transfers take. Where it does not fit although nobody
 * else writes, the promise is what is left, perhaps 0: whoever needs all of it looks. Never ask while holding a share. -1 where the pool
 * can't be asked. */
int rf_pool_reserve(struct rf_step_env *env, const rf_node_model *model, const char *path, uint64_t bytes,
                    struct rf_pool_share *ret_share, rf_error **err);

/* The same for who needs all of it: RF_FAILED where less is left, with what to do. Said before the first byte: a pool that is filled to its end takes
 * the guests with it that run. */
int rf_pool_need(struct rf_step_env *env, const rf_node_model *model, const char *path, uint64_t bytes,
                 struct rf_pool_share *ret_share, rf_error **err);

/* The same for several files, which may be in several pools. The share covers the pool of the first. */
int rf_pool_need_disks(struct rf_step_env *env, const rf_node_model *model, char *const *paths, const uint64_t *bytes,
                       size_t count, struct rf_pool_share *ret_share, rf_error **err);

/* For what takes no space yet, such as an empty disk or a snapshot: fails if `path` is in a further pool that has only
 * its reserve left, which is a tenth. */
int rf_pool_refuse_full(const rf_node_model *model, const char *path, rf_error **err);

/* Bytes that a file takes on its disk; 0 where there is none. */
uint64_t rf_pool_taken_by(const char *path);

/* Gives it back; a share of zeroes is none. */
void rf_pool_release(struct rf_pool_share *share);
#define rf_autopoolshare RF_CLEANUP(rf_pool_release)

/* Who writes a guest's memory into the pool. */
struct rf_pool_turn {
    struct rf_pool_room *room;
};

/* To be held while a guest stands still because its memory is written: one at a time. All at once they would wait for the same disks, and each as long as all
 * of them together. Blocks while another lane has it, and says so; never ask while holding a share. */
void rf_pool_turn_take(struct rf_step_env *env, const rf_node_model *model, struct rf_pool_turn *ret_turn);

/* Gives it back; zeroes are none. */
void rf_pool_turn_end(struct rf_pool_turn *turn);
#define rf_autopoolturn RF_CLEANUP(rf_pool_turn_end)

/* How much of a file system of that size (bytes) is left alone. Pure. */
uint64_t rf_pool_kept_free(uint64_t size);

/* What a model holds of it. */
struct rf_pool_room *rf_pool_room_new(void);
void rf_pool_room_free(struct rf_pool_room *room);

/* The bytes that new images may take in the pool, beyond its reserve; 0 if it cannot be asked. */
uint64_t rf_pool_room_left(const rf_node_model *model, const char *pool);

/* Whether a guest that writes to the pool would pause at once. False if the pool cannot be asked. */
bool rf_pool_is_full(const rf_node_model *model, const char *pool);
