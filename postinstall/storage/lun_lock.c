/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/lun_lock.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/storage/iscsi.h"
#include "postinstall/storage/kind.h"
#include "postinstall/storage/lun_mapping.h"

#include <inttypes.h>
#include <string.h>

/* A key has 16 bits of magic, 24 of its node's hash, 16 that differ for each registration, and 8 for a bid. */
enum { MAGIC = 0x7266, MAGIC_SHIFT = 48, NODE_SHIFT = 24, REGISTRATION = 0xffff00, BID = 0xff };
/* Longer than the interval of `cluster sync`, which withdraws the bid of a killed command. */
enum { STALE_SECONDS = 90 };
enum { WAIT_SECONDS = 300, QUERY_SECONDS = 5, BACKOFF_MICROSECONDS = 400000, FENCE_ATTEMPTS = 100 };

static uint64_t node_part(const char *node)
{
    char hex[RF_SHA256_HEX];
    rf_sha256(node, strlen(node), hex);
    hex[(MAGIC_SHIFT - NODE_SHIFT) / 4] = '\0';
    return (uint64_t)MAGIC << MAGIC_SHIFT | strtoull(hex, NULL, 16) << NODE_SHIFT;
}

/* 0 if it has none. */
static uint64_t key_of_node(const struct rf_reservation_keys *keys, const char *node)
{
    for (size_t i = 0; i < keys->count; i++)
        if (keys->items[i] >> NODE_SHIFT == node_part(node) >> NODE_SHIFT)
            return keys->items[i];
    return 0;
}

static char *run_path(const json_t *pool, const char *suffix)
{
    return rf_format(RF_POOL_RUN_DIR "/%s.%s", rf_json_field(pool, "name"), suffix);
}

/* The file exists only while no volume is suspended. `own` NULL removes it. */
static int store_key(const json_t *pool, const struct rf_registration *own, rf_error **err)
{
    rf_autofree char *path = run_path(pool, "key");
    rf_autofree char *text = own ? rf_format("%" PRIx64 "%s\n", own->key & ~BID, own->durable ? " aptpl" : "") : NULL;
    return rf_config_file_set("", path, text, 0600, err);
}

/* Returns 1 if this node's key is valid. Some targets list a key, but have bound it to a session that has ended. */
static int check_key(const json_t *pool, struct rf_registration *ret_own, rf_error **err)
{
    rf_autofree char *path = run_path(pool, "key"), *text = rf_read_line(path);
    ret_own->device = rf_iscsi_device(pool, err);
    if (!ret_own->device || !text)
        return ret_own->device ? 0 : -1;
    ret_own->key = strtoull(text, NULL, 16);
    ret_own->durable = strstr(text, "aptpl") != NULL;
    return rf_reservation_change(ret_own, ret_own->key, err);
}

static int fail_fenced(rf_error **err)
{
    return rf_fail(err, RF_FAILED, "this node has lost its reservation key for the LUN; try again");
}

/* Of the other hosts. Fails if this node's key is gone. */
static int other_keys(const struct rf_registration *own, struct rf_reservation_keys *ret_keys, rf_error **err)
{
    if (rf_reservation_keys(own->device, ret_keys, err) < 0)
        return -1;
    for (size_t i = 0; i < ret_keys->count; i++)
        if (ret_keys->items[i] == own->key) {
            ret_keys->items[i] = ret_keys->items[--ret_keys->count];
            return 0;
        }
    return fail_fenced(err);
}

/* A node that is alive changes its key while it bids. */
int rf_lun_fence(const struct rf_lun_lock *lock, const char *node, rf_error **err)
{
    for (int attempt = 0; attempt < FENCE_ATTEMPTS; attempt++) {
        struct rf_reservation_keys keys;
        if (other_keys(&lock->own, &keys, err) < 0)
            return -1;
        const uint64_t key = key_of_node(&keys, node);
        if (!key)
            return rf_reservation_ensure(&lock->own, err);
        if (rf_reservation_preempt(&lock->own, key, err) < 0)
            return -1;
    }
    return rf_fail(err, RF_FAILED, "the target does not remove the reservation key of %s", node);
}

static int set_bid(struct rf_registration *own, unsigned bid, rf_error **err)
{
    const int changed = rf_reservation_change(own, (own->key & ~BID) | bid, err);
    return changed > 0 ? 0 : changed < 0 ? -1 : fail_fenced(err);
}

/* *rival becomes the key of another bidder, if possible the same as before; 0 if there is none. */
static int find_rival(const struct rf_registration *own, uint64_t *rival, rf_error **err)
{
    struct rf_reservation_keys keys;
    uint64_t found = 0;
    if (other_keys(own, &keys, err) < 0)
        return -1;
    for (size_t i = 0; i < keys.count; i++)
        if (keys.items[i] >> MAGIC_SHIFT == MAGIC && keys.items[i] & BID && (!found || keys.items[i] == *rival))
            found = keys.items[i];
    *rival = found;
    return 0;
}

/* Recorded, because a query gives up long before a bid is stale. */
static bool is_stale(const json_t *pool, uint64_t rival)
{
    rf_autofree char *path = run_path(pool, "rival"), *known = rf_read_line(path);
    char *since = NULL;
    if (known && strtoull(known, &since, 16) == rival)
        return rf_now() > strtod(since, NULL) + STALE_SECONDS;
    rf_autofree char *text = rival ? rf_format("%" PRIx64 " %.0f\n", rival, rf_now()) : NULL;
    rf_config_file_set("", path, text, 0600, NULL);
    return false;
}

/* Of two bidders, at least the later one sees the other. */
static int win_bid(const json_t *pool, struct rf_registration *own, unsigned seconds, rf_error **err)
{
    uint64_t rival = 0;
    for (const double deadline = rf_now() + seconds;; usleep(arc4random_uniform(BACKOFF_MICROSECONDS))) {
        const bool bids = !rival;
        if ((bids && set_bid(own, 1 + arc4random_uniform(BID), err) < 0) || find_rival(own, &rival, err) < 0 ||
            (is_stale(pool, rival) && rf_reservation_preempt(own, rival, err) < 0))
            return -1;
        if (bids && !rival)
            return 0;
        if (bids && set_bid(own, 0, err) < 0)
            return -1;
        if (rival && rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "another node has locked the LUN; its lock expires within %d s",
                           STALE_SECONDS);
    }
}

/* Another node may have enlarged the LUN. A target may also hide its write cache from a node without a key, whose
 * kernel then sends no flushes. */
static int acquire(const json_t *pool, struct rf_registration *own, unsigned seconds, rf_error **err)
{
    return win_bid(pool, own, seconds, err) < 0 ? -1 : rf_iscsi_refresh(own->device, err);
}

/* The new key would admit the writes of a guest that runs elsewhere by now, so all wait until the tags are read. */
static int register_again(const json_t *pool, struct rf_lun_lock *lock, unsigned seconds, rf_error **err)
{
    const char *self = rf_json_field(pool, "node");
    lock->own.key = node_part(self) | (arc4random() & REGISTRATION);
    if (store_key(pool, NULL, err) < 0 || rf_lun_suspend(pool, err) < 0 ||
        rf_reservation_register(&lock->own, err) < 0 || rf_lun_fence(lock, self, err) < 0 ||
        acquire(pool, &lock->own, seconds, err) < 0 || rf_lun_resume(pool, err) < 0)
        return -1;
    return store_key(pool, &lock->own, err);
}

int rf_lun_lock(const json_t *pool, struct rf_lun_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = run_path(pool, "key.lock");
    if (rf_make_dirs(RF_POOL_RUN_DIR, 0755, err) < 0 ||
        rf_lock_take(path, "richtfest", NULL, NULL, &ret_lock->local, NULL, err) < 0)
        return -1;
    const int valid = check_key(pool, &ret_lock->own, err);
    if (valid < 0)
        return -1;
    return valid ? acquire(pool, &ret_lock->own, WAIT_SECONDS, err) : register_again(pool, ret_lock, WAIT_SECONDS, err);
}

/* A bid that stays makes check_key fail, and goes with the next registration. */
void rf_lun_unlock(struct rf_lun_lock *lock)
{
    if (lock->own.key & BID)
        set_bid(&lock->own, 0, NULL);
    free(lock->own.device);
    rf_lock_release(&lock->local);
    *lock = (struct rf_lun_lock){0};
}

/* Only reads, because another process is using the key. */
static int require_listed(const json_t *pool, rf_error **err)
{
    rf_autofree char *device = rf_iscsi_device(pool, err);
    struct rf_reservation_keys keys;
    if (!device || rf_reservation_keys(device, &keys, err) < 0)
        return -1;
    return key_of_node(&keys, rf_json_field(pool, "node")) ? 0 : fail_fenced(err);
}

int rf_lun_keep_access(const json_t *pool, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    rf_autofree char *path = run_path(pool, "key.lock");
    const int idle = rf_lock_try(path, "richtfest", &lock.local, err);
    if (idle <= 0)
        return idle < 0 ? -1 : require_listed(pool, err);
    const int valid = check_key(pool, &lock.own, err);
    if (valid < 0)
        return -1;
    return valid ? rf_reservation_ensure(&lock.own, err) : register_again(pool, &lock, QUERY_SECONDS, err);
}

int rf_lun_has_members(const char *device, rf_error **err)
{
    struct rf_reservation_keys keys;
    if (rf_reservation_keys(device, &keys, err) < 0)
        return -1;
    for (size_t i = 0; i < keys.count; i++)
        if (keys.items[i] >> MAGIC_SHIFT != MAGIC)
            return rf_fail(err, RF_FAILED,
                           "another host has the reservation key %#" PRIx64 " on its LUN; if that host no longer uses "
                           "the LUN, clear the reservations on the server",
                           keys.items[i]);
    return keys.count > 0;
}
