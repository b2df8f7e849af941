/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/location.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/model/record.h"
#include "postinstall/model/replica.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

enum { FORMAT = 1 };

/* No pool has this name, so the disks of a guest with a damaged record are unavailable instead of missing. */
#define UNREADABLE "_unknown"

static bool is_main(const char *pool)
{
    return strcmp(pool, RF_MAIN_POOL) == 0;
}

/* No guest's name has a dot, so these are no other guest's files. */
char *rf_pool_image(const char *root, const char *pool, const char *name, size_t index)
{
    rf_autofree char *directory = rf_pool_directory(root, pool), *infix = rf_disk_infix(index);
    return rf_format("%s/%s%s.qcow2", directory, name, infix);
}

char *rf_path_in_directory_of(const char *path, const char *other)
{
    return rf_format("%.*s%s", (int)(strrchr(other, '/') - other), other, strrchr(path, '/'));
}

/* {DISK NUMBER: POOL}; NULL if the record is damaged. */
static json_t *load(const char *root, const char *name)
{
    rf_autojson json_t *record = NULL;
    if (strchr(name, '/') || !rf_record_read(rf_record(root, RF_REC_LOCATIONS, name), &record, NULL))
        return json_object();
    json_t *pools = json_object_get(record, "pools"), *pool;
    const char *number;
    json_object_foreach(pools, number, pool)
    {
        if (!json_is_string(pool))
            return NULL;
    }
    return json_is_object(pools) ? json_incref(pools) : NULL;
}

static int refuse_damaged(const char *root, const char *name, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_record(root, RF_REC_LOCATIONS, name));
    return rf_fail(err, RF_FAILED,
                   "cannot read %s, which says where the disks of %s are; see " RF_DOCS
                   "/reference/operations.md#pools",
                   path, name);
}

static int store(const char *root, const char *name, const json_t *pools, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s" RF_STATE_LOCATIONS, root);
    rf_autojson json_t *record = json_pack("{s:i,s:O}", "format", FORMAT, "pools", pools);
    if (json_object_size(pools))
        return rf_record_save(rf_record(root, RF_REC_LOCATIONS, name), record, err);
    if (!rf_record_exists(rf_record(root, RF_REC_LOCATIONS, name)))
        return 0;
    return rf_record_remove(rf_record(root, RF_REC_LOCATIONS, name), err) < 0 ? -1 : rf_directory_flush(directory, err);
}

json_t *rf_location_pools(const char *root, const char *name)
{
    rf_autojson json_t *recorded = load(root, name);
    json_t *pools = json_array();
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *number = rf_format("%zu", i + 1);
        const char *pool = rf_json_string(recorded, number) ?: RF_MAIN_POOL;
        json_array_append_new(pools, json_string(recorded ? pool : UNREADABLE));
    }
    return pools;
}

char *rf_location_of(const char *root, const char *name, size_t index)
{
    rf_autojson json_t *pools = rf_location_pools(root, name);
    return rf_strdup(json_string_value(json_array_get(pools, index)) ?: RF_MAIN_POOL);
}

bool rf_location_pooled(const char *root, const char *name)
{
    rf_autojson json_t *pools = load(root, name);
    return !pools || json_object_size(pools);
}

char *rf_location_shared(const char *root, const char *name)
{
    rf_autojson json_t *pools = load(root, name);
    const char *number;
    json_t *pool;
    json_object_foreach(pools, number, pool)
    {
        rf_autojson json_t *record = rf_pool_load(root, json_string_value(pool));
        if (rf_pool_shared(record))
            return rf_strdup(json_string_value(pool));
    }
    return NULL;
}

int rf_location_require(const char *root, const char *name, rf_error **err)
{
    rf_autojson json_t *pools = load(root, name);
    const char *number;
    json_t *pool;
    if (!pools)
        return refuse_damaged(root, name, err);
    json_object_foreach(pools, number, pool)
    {
        if (rf_pool_require(root, json_string_value(pool), err) < 0)
            return rf_wrap(err, "cannot reach disk %s of %s", number, name);
    }
    return 0;
}

bool rf_location_available(const char *root, const char *name)
{
    return rf_location_require(root, name, NULL) == 0;
}

int rf_pool_require_listed(const char *root, const char *pool, rf_error **err)
{
    if (is_main(pool))
        return 0;
    rf_autoprofile rf_profile *profile = rf_stored_profile(root, err);
    if (profile && !rf_profile_pool(profile, pool))
        return rf_fail(err, RF_FAILED, "pool %s has left the profile, and would not start at boot; list it again",
                       pool);
    return profile ? 0 : -1;
}

int rf_location_set(const char *root, const char *name, size_t index, const char *pool, rf_error **err)
{
    rf_autojson json_t *pools = load(root, name);
    rf_autofree char *number = rf_format("%zu", index + 1);
    if (!pools)
        return refuse_damaged(root, name, err);
    if (is_main(pool))
        json_object_del(pools, number);
    else
        json_object_set_new(pools, number, json_string(pool));
    return store(root, name, pools, err);
}

int rf_location_drop(const char *root, const char *name, const char *pool, rf_error **err)
{
    rf_autojson json_t *pools = pool ? load(root, name) : json_object();
    const char *number;
    json_t *value;
    void *next;
    if (!pools)
        return refuse_damaged(root, name, err);
    json_object_foreach_safe(pools, next, number, value)
    {
        if (strcmp(json_string_value(value), pool ?: "") == 0)
            json_object_del(pools, number);
    }
    return store(root, name, pools, err);
}

int rf_location_forget(const char *root, const char *name, const char *pool, rf_error **err)
{
    if (rf_location_drop(root, name, pool, err) < 0)
        return -1;
    return rf_record_remove(rf_record(root, RF_REC_BINDING, name), err);
}

/* A guest that was moved into or out of a shared pool keeps its disks together. */
static char *pool_for_new_disk(const struct rf_node_guest *guest, size_t index)
{
    rf_autofree char *shared = rf_location_shared(guest->node->root, guest->asked->name);
    if (index && (shared || rf_profile_guest_shared(guest->node->profile, guest->asked)))
        return rf_location_of(guest->node->root, guest->asked->name, 0);
    return rf_strdup(rf_profile_disk_pool(guest->asked, index));
}

int rf_location_find_stray(const struct rf_node_guest *guest, size_t index, char **ret_image, char **ret_stray,
                           rf_error **err)
{
    const char *root = guest->node->root, *name = guest->asked->name;
    rf_autofree char *wanted = pool_for_new_disk(guest, index);
    rf_autofree char *now = rf_location_of(root, name, index), *present = rf_pool_image(root, now, name, index);
    struct rf_replica replica;
    if (is_main(wanted) || !is_main(now) || rf_exists(present) ||
        (rf_replica_find(guest->node->cluster, name, &replica) && !replica.pool))
        return 0;
    if (rf_pool_require(root, wanted, err) < 0)
        return rf_wrap(err, "cannot create disk %zu of %s", index + 1, name);
    *ret_image = rf_pool_image(root, wanted, name, index);
    rf_autojson json_t *formers = rf_image_formers(*ret_image, err);
    *ret_stray = rf_strdup(json_string_value(json_array_get(formers, 0)));
    return formers ? 0 : -1;
}

int rf_location_assign(const struct rf_node_guest *guest, size_t index, bool refuse_stray, rf_error **err)
{
    rf_autofree char *image = NULL, *stray = NULL;
    if (rf_location_find_stray(guest, index, &image, &stray, err) < 0)
        return -1;
    rf_autofree char *wanted = image ? rf_pool_of_path(image) : NULL;
    if (stray && refuse_stray)
        return rf_fail(err, RF_FAILED,
                       "%s exists, but this node has no record of it; use it with 'richtfest guest recover %s', or "
                       "delete it with 'richtfest pool prune %s --discard-newer'",
                       stray, guest->asked->name, wanted);
    return wanted ? rf_location_set(guest->node->root, guest->asked->name, index, wanted, err) : 0;
}

json_t *rf_pool_files(const char *root, const char *pattern)
{
    rf_autojson json_t *pools = rf_record_keys(root, RF_REC_POOL);
    json_t *paths = json_array();
    json_array_insert_new(pools, 0, json_string(RF_MAIN_POOL));
    for (size_t i = 0; i < json_array_size(pools); i++) {
        const char *pool = json_string_value(json_array_get(pools, i));
        rf_autofree char *directory = rf_pool_directory(root, pool), *inside = rf_format("%s/%s", directory, pattern);
        if (!rf_pool_available(root, pool))
            continue;
        for (rf_autolisting found = rf_list_matches(inside); rf_listing_next(&found);)
            json_array_append_new(paths, json_string(found.path));
    }
    return paths;
}

static json_t *guests_in(json_t *facts, const char *root, const char *pool)
{
    rf_autojson json_t *record = rf_pool_load(root, pool);
    if (!json_object_get(facts, pool))
        json_object_set_new(facts, pool,
                            json_pack("{s:b,s:s*,s:[]}", "available", rf_pool_available(root, pool), "kind",
                                      rf_json_string(record, "kind"), "guests"));
    return json_object_get(json_object_get(facts, pool), "guests");
}

/* The target of a move has none of the guest's disks yet. */
static void add_arrivals(json_t *facts, const char *root)
{
    rf_autojson json_t *guests = rf_record_keys(root, RF_REC_POOL_MOVE);
    for (size_t i = 0; i < json_array_size(guests); i++) {
        json_t *name = json_array_get(guests, i);
        rf_autofree char *pool = rf_record_string(rf_record(root, RF_REC_POOL_MOVE, json_string_value(name)), "to");
        json_object_set(json_object_get(facts, pool ?: ""), "arriving", name);
    }
}

json_t *rf_pool_facts(const char *root)
{
    rf_autojson json_t *created = rf_record_keys(root, RF_REC_POOL), *guests = rf_record_keys(root, RF_REC_LOCATIONS);
    json_t *facts = json_object(), *pool, *name;
    const char *number;
    size_t index;
    for (index = 0; index < json_array_size(created); index++)
        guests_in(facts, root, json_string_value(json_array_get(created, index)));
    json_array_foreach(guests, index, name)
    {
        rf_autojson json_t *pools = load(root, json_string_value(name));
        json_object_foreach(pools, number, pool)
        {
            json_t *list = guests_in(facts, root, json_string_value(pool));
            if (!json_equal(json_array_get(list, json_array_size(list) - 1), name))
                json_array_append(list, name);
        }
    }
    add_arrivals(facts, root);
    return facts;
}

bool rf_location_may_hang(const char *root, const char *name)
{
    rf_autojson json_t *pools = load(root, name);
    const char *number;
    json_t *pool;
    json_object_foreach(pools, number, pool)
    {
        rf_autofree char *directory = rf_pool_directory(root, json_string_value(pool));
        if (rf_pool_may_hang(directory))
            return true;
    }
    return false;
}
