/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/pool_room.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/model/location.h"
#include "postinstall/storage/image.h"

#include <pthread.h>
#include <string.h>
#include <sys/stat.h>

enum { SMALL_POOL_PART = 16, FURTHER_POOL_PART = 10, FULL_PERCENT = 100 - 100 / FURTHER_POOL_PART };

#define RESERVE (UINT64_C(2) * RF_GIB)
#define RESERVE_MIN (UINT64_C(256) * RF_MIB)

struct rf_pool_room {
    pthread_mutex_t lock;
    pthread_cond_t given_back;
    pthread_mutex_t turn;
    struct rf_pool_share *shares;
};

struct rf_pool_room *rf_pool_room_new(void)
{
    struct rf_pool_room *room = rf_alloc(sizeof(*room));
    pthread_mutex_init(&room->lock, NULL);
    pthread_cond_init(&room->given_back, NULL);
    pthread_mutex_init(&room->turn, NULL);
    return room;
}

void rf_pool_room_free(struct rf_pool_room *room)
{
    if (!room)
        return;
    pthread_mutex_destroy(&room->turn);
    pthread_cond_destroy(&room->given_back);
    pthread_mutex_destroy(&room->lock);
    free(room);
}

uint64_t rf_pool_kept_free(uint64_t size)
{
    const uint64_t part = size / SMALL_POOL_PART > RESERVE_MIN ? size / SMALL_POOL_PART : RESERVE_MIN;
    return part < RESERVE ? part : RESERVE;
}

/* On the disk, in bytes: stat(2) counts in 512, whatever the file system's block is. */
uint64_t rf_pool_taken_by(const char *path)
{
    struct stat status;
    uint64_t length;
    if (rf_pool_may_hang(path))
        return 0;
    if (rf_image_on_volume(path))
        return rf_image_length(path, &length, NULL) == 0 ? length : 0;
    return stat(path, &status) == 0 ? (uint64_t)status.st_blocks * 512 : 0;
}

static uint64_t outstanding(const struct rf_pool_share *share)
{
    const uint64_t now = rf_pool_taken_by(share->path), grown = now > share->begun ? now - share->begun : 0;
    return share->bytes > grown ? share->bytes - grown : 0;
}

static char *directory_of(const rf_node_model *model, const char *path)
{
    rf_autofree char *pool = rf_pool_of_path(path);
    return rf_pool_directory(model->root, pool);
}

static bool in_one_pool(const char *one, const char *other)
{
    rf_autofree char *first = rf_pool_of_path(one), *second = rf_pool_of_path(other);
    return strcmp(first, second) == 0;
}

/* What is neither taken, nor left alone, nor promised, in the pool of `path`. Returns the number of its shares. */
static int left(const rf_node_model *model, const char *path, uint64_t *ret_left, rf_error **err)
{
    struct rf_pool_usage usage;
    int shares = 0;
    rf_autofree char *pool = rf_pool_of_path(path);
    if (rf_pool_usage(model->root, pool, &usage, err) < 0)
        return -1;
    const uint64_t size = usage.size;
    uint64_t others = in_one_pool(path, RF_POOL_DIR) ? rf_pool_kept_free(size) : size / FURTHER_POOL_PART;
    for (const struct rf_pool_share *share = model->room->shares; share; share = share->next)
        if (in_one_pool(share->path, path)) {
            others += outstanding(share);
            shares++;
        }
    const uint64_t available = usage.metadata_percent < FULL_PERCENT ? usage.free : 0;
    *ret_left = available > others ? available - others : 0;
    return shares;
}

uint64_t rf_pool_room_left(const rf_node_model *model, const char *pool)
{
    rf_autofree char *directory = rf_pool_directory(model->root, pool);
    uint64_t bytes = 0;
    pthread_mutex_lock(&model->room->lock);
    left(model, directory, &bytes, NULL);
    pthread_mutex_unlock(&model->room->lock);
    return bytes;
}

static int wait_for_room(struct rf_step_env *env, const rf_node_model *model, const char *path, uint64_t bytes,
                         uint64_t *ret_left, rf_error **err)
{
    for (bool told = false;; told = true) {
        const int shares = left(model, path, ret_left, err);
        if (shares < 0)
            return -1;
        if (*ret_left >= bytes || !shares)
            return 0;
        if (!told)
            rf_step_note(env, "waiting for other writes to the pool, which may need the free space");
        pthread_cond_wait(&model->room->given_back, &model->room->lock);
    }
}

int rf_pool_reserve(struct rf_step_env *env, const rf_node_model *model, const char *path, uint64_t bytes,
                    struct rf_pool_share *ret_share, rf_error **err)
{
    uint64_t room = 0;
    pthread_mutex_lock(&model->room->lock);
    const int result = wait_for_room(env, model, path, bytes, &room, err);
    if (result == 0) {
        *ret_share = (struct rf_pool_share){.room = model->room,
                                            .path = rf_strdup(path),
                                            .bytes = bytes < room ? bytes : room,
                                            .begun = rf_pool_taken_by(path),
                                            .next = model->room->shares};
        model->room->shares = ret_share;
    }
    pthread_mutex_unlock(&model->room->lock);
    return result;
}

int rf_pool_need(struct rf_step_env *env, const rf_node_model *model, const char *path, uint64_t bytes,
                 struct rf_pool_share *ret_share, rf_error **err)
{
    if (rf_pool_reserve(env, model, path, bytes, ret_share, err) < 0)
        return -1;
    if (ret_share->bytes == bytes)
        return 0;
    rf_autofree char *pool = directory_of(model, path);
    rf_autofree char *needs = rf_size_text_versus(bytes, ret_share->bytes),
                     *has = rf_size_text_versus(ret_share->bytes, bytes);
    return rf_fail(err, RF_FAILED,
                   "at least %s is required, but pool %s has only %s free beyond the reserve for running guests; free "
                   "up space there, or move another guest with 'richtfest guest move GUEST --pool POOL'",
                   needs, pool, has);
}

static uint64_t bytes_in_pool(const char *path, char *const *paths, const uint64_t *bytes, size_t count)
{
    uint64_t total = 0;
    for (size_t i = 0; i < count; i++)
        total += in_one_pool(path, paths[i]) ? bytes[i] : 0;
    return total;
}

int rf_pool_need_disks(struct rf_step_env *env, const rf_node_model *model, char *const *paths, const uint64_t *bytes,
                       size_t count, struct rf_pool_share *ret_share, rf_error **err)
{
    for (size_t i = 1; i < count; i++) {
        rf_autopoolshare struct rf_pool_share other = {0};
        if (!in_one_pool(paths[0], paths[i]) &&
            rf_pool_need(env, model, paths[i], bytes_in_pool(paths[i], paths, bytes, count), &other, err) < 0)
            return -1;
    }
    return rf_pool_need(env, model, paths[0], bytes_in_pool(paths[0], paths, bytes, count), ret_share, err);
}

int rf_pool_refuse_full(const rf_node_model *model, const char *path, rf_error **err)
{
    struct rf_pool_usage usage;
    rf_autofree char *pool = rf_pool_of_path(path);
    if (in_one_pool(path, RF_POOL_DIR) || rf_pool_usage(model->root, pool, &usage, NULL) < 0 ||
        (usage.free > usage.size / FURTHER_POOL_PART && usage.metadata_percent < FULL_PERCENT))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "pool %s is more than 90 %% full, and the rest is for running guests; free up space there", pool);
}

void rf_pool_release(struct rf_pool_share *share)
{
    struct rf_pool_room *room = share->room;
    if (!room)
        return;
    pthread_mutex_lock(&room->lock);
    struct rf_pool_share **at = &room->shares;
    while (*at && *at != share)
        at = &(*at)->next;
    if (*at)
        *at = share->next;
    pthread_cond_broadcast(&room->given_back);
    pthread_mutex_unlock(&room->lock);
    free(share->path);
    *share = (struct rf_pool_share){0};
}

void rf_pool_turn_take(struct rf_step_env *env, const rf_node_model *model, struct rf_pool_turn *ret_turn)
{
    if (pthread_mutex_trylock(&model->room->turn) != 0) {
        rf_step_note(env, "waiting for another guest's snapshot: guests are paused for snapshots one at a time");
        pthread_mutex_lock(&model->room->turn);
    }
    ret_turn->room = model->room;
}

void rf_pool_turn_end(struct rf_pool_turn *turn)
{
    if (turn->room)
        pthread_mutex_unlock(&turn->room->turn);
    turn->room = NULL;
}

bool rf_pool_is_full(const rf_node_model *model, const char *pool)
{
    struct rf_pool_usage usage;
    return rf_pool_usage(model->root, pool, &usage, NULL) == 0 && usage.free < 16 * RF_MIB;
}
