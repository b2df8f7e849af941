/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/pools.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/status/disks.h"
#include "postinstall/libvirt/storage/attached.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/orphans.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"
#include "profiles/schema/level.h"
#include "raid/disk/arrays.h"
#include "raid/pool/pool.h"
#include "raid/pool/zfs.h"

#include <stdarg.h>
#include <string.h>

enum { FULL_PERCENT = 80 };

/* No guest's name has capitals, and on SMB such a file may be the disk of the guest with that name in lowercase. */
static bool is_orphan(const char *pool, const char *file)
{
    rf_autofree char *name = rf_format("%.*s", (int)strcspn(file, "."), file);
    if (strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        return false;
    for (size_t i = 0; *name && !rf_record_exists(rf_record("", RF_REC_POOL_MOVE, name)) && i < RF_GUEST_DISKS_MAX;
         i++) {
        rf_autofree char *image = rf_pool_image("", pool, name, i), *recorded = rf_location_of("", name, i);
        if (strcmp(strrchr(image, '/') + 1, file) == 0)
            return strcmp(recorded, pool) != 0 && rf_pool_available("", recorded);
    }
    return false;
}

json_t *rf_pool_orphans(const char *pool, rf_error **err)
{
    rf_autofree char *directory = rf_pool_directory("", pool);
    rf_autojson json_t *record = rf_pool_load("", pool);
    rf_autojson json_t *paths = rf_pool_require("", pool, err) < 0 ? NULL : rf_pool_unlinked(record, err);
    rf_autodir DIR *entries = paths ? opendir(directory) : NULL;
    for (const struct dirent *entry; entries && (entry = readdir(entries));)
        if (is_orphan(pool, entry->d_name))
            json_array_append_new(paths, json_sprintf("%s/%s", directory, entry->d_name));
    return paths && rf_pool_shared(record) && rf_sharing_spare_used(pool, paths, err) < 0 ? NULL : RF_STEAL(paths);
}

static json_t *take_array(json_t *arrays, const char *pool)
{
    rf_autofree char *name = rf_format(RF_POOL_ARRAY_PREFIX "%s", pool);
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        json_t *array = json_array_get(arrays, i);
        if (rf_json_is(array, "name", name)) {
            json_incref(array);
            json_array_remove(arrays, i);
            return array;
        }
    }
    return NULL;
}

static bool has_failed(const struct rf_layout_disk *disk, const json_t *array)
{
    const json_t *failed = json_object_get(array, "failed");
    for (size_t i = 0; i < json_array_size(failed); i++)
        if (rf_disk_has(disk->name, json_string_value(json_array_get(failed, i))))
            return true;
    return false;
}

static json_t *disks_json(const rf_layout *layout, const json_t *array)
{
    json_t *disks = json_array();
    for (size_t i = 0; layout && i < layout->disks_count; i++) {
        const struct rf_layout_disk *disk = &layout->disks[i];
        rf_autofree char *label = rf_layout_disk_label(disk);
        json_array_append_new(disks, json_pack("{s:i,s:s,s:s,s:b}", "member", (int)disk->member, "name", disk->name,
                                               "identity", label, "faulty", has_failed(disk, array)));
    }
    return disks;
}

static void RF_PRINTF(4, 5) add_problem(json_t *pool, const char *suffix, bool fails, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    const char *name = rf_json_string(pool, "name");
    json_array_append_new(json_object_get(pool, "problems"),
                          json_pack("{s:s++,s:o,s:b}", "key", "pool/", name, suffix, "message",
                                    json_sprintf("pool %s %s", name, text), "fails", fails));
}

static void judge_array(json_t *pool, const struct rf_pool *asked)
{
    const json_t *array = json_object_get(pool, "array"), *disks = json_object_get(pool, "disks");
    rf_autojson json_t *alone = json_pack("[O*]", array);
    rf_autofree char *faulty = NULL;
    const bool separate = rf_pool_has_disks(asked) && !rf_pool_is_array(asked) && rf_json_false(pool, "degraded");
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (rf_json_true(json_array_get(disks, i), "faulty"))
            rf_append(&faulty, "; replace disk %s (%s)", rf_json_string(json_array_get(disks, i), "name"),
                      rf_json_string(json_array_get(disks, i), "identity"));
    if (!rf_arrays_well(alone) ||
        (array && rf_json_integer(array, "working", 0) < rf_json_integer(array, "members", 0)))
        add_problem(pool, "/degraded", true, "needs attention: its array has %lld of %lld members working%s",
                    rf_json_integer(array, "working", 0), rf_json_integer(array, "members", 0), faulty ?: "");
    else if ((array || separate) && json_array_size(disks) < asked->count + asked->spares)
        add_problem(pool, "/degraded", false, "has only %zu of the profile's %u disks", json_array_size(disks),
                    asked->count + asked->spares);
}

static void add_usage(json_t *pool, const struct rf_pool_usage *usage)
{
    json_object_update_new(pool, json_pack("{s:I,s:I,s:b}", "size", (json_int_t)usage->size, "free",
                                           (json_int_t)usage->free, "degraded", usage->degraded));
    if (usage->free < usage->size / 100)
        add_problem(pool, "/space", false,
                    "is full, which pauses its guests; free up space, or move one with 'sudo richtfest guest move "
                    "GUEST --pool POOL'");
    else if (usage->free < usage->size / 100 * (100 - FULL_PERCENT))
        add_problem(pool, "/space", false, "is more than %d %% full", FULL_PERCENT);
    else if (usage->metadata_percent >= FULL_PERCENT)
        add_problem(pool, "/space", false, "has used %u %% of its metadata; see lvmthin(7)", usage->metadata_percent);
    if (usage->degraded)
        add_problem(pool, "/degraded", true, "needs attention: %s", usage->health);
    else if (*usage->health)
        add_problem(pool, "/health", false, "has a warning: %s", usage->health);
}

static void check_owners(json_t *pool, const char *name)
{
    const json_t *guests = json_object_get(pool, "guests");
    rf_autoerror rf_error *error = NULL;
    for (size_t i = 0; !error && i < json_array_size(guests); i++)
        json_decref(rf_owner_load(name, json_string_value(json_array_get(guests, i)), &error));
    rf_autofree char *why = rf_error_text(error);
    if (why)
        add_problem(pool, "/owner", true, "has a guest that cannot start or fail over: %s", why);
}

static void examine(json_t *pool, const char *name, bool known)
{
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *orphans = rf_pool_orphans(name, &error);
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, 0);
    struct rf_pool_usage usage;
    rf_images_remove_attached(libvirt, orphans, NULL); /* a stopped libvirt is no failure of the pool */
    if (orphans && rf_pool_usage("", name, &usage, &error) == 0)
        add_usage(pool, &usage);
    rf_autofree char *why = rf_error_text(error), *prefix = rf_format("pool %s ", name);
    json_object_update_new(pool, json_pack("{s:b,s:O*}", "available", !why, "orphans", orphans));
    if (!known)
        add_problem(pool, "", true, "does not exist yet; 'sudo richtfest apply --node' creates it or names the cause");
    else if (why && rf_starts_with(why, prefix))
        add_problem(pool, "", true, "%s", why + strlen(prefix));
    else if (why)
        add_problem(pool, "", true, "has failed: %s", why);
    else if (rf_json_true(pool, "shared"))
        check_owners(pool, name);
    if (json_array_size(orphans))
        add_problem(pool, "/orphans", false, "has images that belong to no guest; see 'sudo richtfest pool prune %s'",
                    name);
}

static json_t *notes_of(const struct rf_disk_pool *pool, const rf_profile *profile, const rf_problems *problems)
{
    rf_autofree char *prefix = rf_pool_key(profile, pool->asked);
    json_t *notes = json_array();
    for (size_t i = 0; i < problems->count; i++)
        if (rf_starts_with(problems->items[i].key, prefix))
            json_array_append_new(notes, json_string(problems->items[i].text));
    for (size_t i = 0; pool->known && pool->wanted && i < pool->wanted->disks_count; i++)
        if (!pool->wanted->disks[i].committed)
            json_array_append_new(notes, json_sprintf("disk %s can join it: `richtfest apply --node` adds it",
                                                      pool->wanted->disks[i].name));
    return notes;
}

static void mark_zfs_faults(const struct rf_disk_pool *pool, json_t *disks)
{
    rf_autojson json_t *working = rf_zfs_in_sync(pool->asked->name, NULL);
    for (size_t i = 0; json_array_size(working) && i < json_array_size(disks); i++) {
        bool found = false;
        for (size_t j = 0; j < json_array_size(working); j++)
            found |= strcmp(json_string_value(json_array_get(working, j)),
                            rf_separate_device(&pool->present->disks[i])) == 0;
        json_object_set_new(json_array_get(disks, i), "faulty", json_boolean(!found));
    }
}

static json_t *pool_json(const struct rf_disk_pool *pool, const json_t *facts, json_t *arrays)
{
    const char *name = pool->asked->name;
    rf_autofree char *path = rf_pool_directory("", name);
    rf_autojson json_t *array = rf_pool_is_array(pool->asked) ? take_array(arrays, name) : NULL;
    rf_autofree char *source = rf_pool_source(pool->asked);
    json_t *json = json_pack("{s:s,s:s,s:s*,s:s*,s:s,s:O*,s:o,s:o,s:[],s:[]}", "name", name, "kind",
                             rf_pool_kind_name(pool->asked->kind), "level",
                             rf_pool_is_local(pool->asked) ? rf_level_name(pool->asked->level) : NULL, "source", source,
                             "path", path, "array", array, "disks", disks_json(pool->present, array), "guests",
                             json_incref(json_object_get(facts, "guests")) ?: json_array(), "orphans", "problems");
    json_object_set_new(json, "shared", json_boolean(pool->asked->shared));
    examine(json, name, facts != NULL);
    if (pool->asked->kind == RF_POOL_ZFS && rf_json_true(json, "degraded"))
        mark_zfs_faults(pool, json_object_get(json, "disks"));
    judge_array(json, pool->asked);
    return json;
}

/* A pool can leave the profile through another member, or by an edit of the stored file. */
static void add_unlisted(json_t *list, const rf_profile *profile, json_t *known)
{
    const char *name;
    json_t *facts;
    json_object_foreach(known, name, facts)
    {
        if (rf_profile_pool(profile, name) || !rf_json_string(facts, "kind") ||
            !json_array_size(json_object_get(facts, "guests")))
            continue;
        rf_autofree char *path = rf_pool_directory("", name);
        json_t *pool = json_pack(
            "{s:s,s:s,s:s,s:O,s:b,s:[],s:[],s:[],s:[]}", "name", name, "kind", rf_json_string(facts, "kind"), "path",
            path, "guests", json_object_get(facts, "guests"), "shared", false, "disks", "orphans", "notes", "problems");
        examine(pool, name, true);
        json_array_clear(json_object_get(pool, "problems"));
        add_problem(pool, "", true, "has guests' disks, but starts at boot only if the profile lists it; add it again");
        json_array_append_new(list, pool);
    }
}

json_t *rf_pools_json(const rf_profile *profile, const rf_machine *machine, json_t *arrays)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autodiskpools struct rf_disk_pools pools = {0};
    rf_autojson json_t *facts = json_pack("{s:o}", "pools", rf_pool_facts(""));
    if (!profile->storage.pools_count && !json_object_size(json_object_get(facts, "pools")))
        return NULL;
    rf_machine with_facts = *machine;
    rf_autojson json_t *list = json_array();
    with_facts.node = facts;
    rf_disk_pools_match(profile, &with_facts, &pools, &problems);
    for (size_t i = 0; i < pools.count; i++) {
        const json_t *known = json_object_get(json_object_get(facts, "pools"), pools.items[i].asked->name);
        json_t *pool = pool_json(&pools.items[i], known, arrays);
        json_object_set_new(pool, "notes", notes_of(&pools.items[i], profile, &problems));
        json_array_append_new(list, pool);
    }
    add_unlisted(list, profile, json_object_get(facts, "pools"));
    return json_array_size(list) ? RF_STEAL(list) : NULL;
}

static void check_failover(json_t *pool, const struct rf_node_guest *guest)
{
    rf_autoerror rf_error *error = NULL;
    const bool fails = rf_sharing_check_owner(guest, &error) < 0 || rf_sharing_require_together(guest, &error) < 0;
    if (!fails && rf_sharing_check_pool(guest, &error) == 0 && rf_sharing_check_published(guest, &error) == 0)
        rf_sharing_check_drives(guest, &error);
    rf_autofree char *why = rf_error_text(error), *suffix = rf_format("/failover/%s", guest->asked->name);
    if (why)
        add_problem(pool, suffix, fails, "has a guest that cannot fail over: %s", why);
}

static bool belongs_in(const struct rf_node_guest *guest, const char *pool)
{
    rf_autofree char *shared = rf_location_shared(guest->node->root, guest->asked->name);
    return shared ? strcmp(shared, pool) == 0
                  : strcmp(rf_profile_disk_pool(guest->asked, 0), pool) == 0 && rf_sharing_check_pool(guest, NULL) < 0;
}

static void drop_problem(json_t *pool, const char *suffix)
{
    json_t *problems = json_object_get(pool, "problems");
    rf_autofree char *key = rf_format("pool/%s%s", rf_json_field(pool, "name"), suffix);
    for (size_t i = json_array_size(problems); i-- > 0;)
        if (rf_json_is(json_array_get(problems, i), "key", key))
            json_array_remove(problems, i);
}

/* An image that may be a guest's newest data is no orphan, and must not be advertised for pruning. */
static void check_surviving(json_t *pool, const rf_node_model *model)
{
    json_t *orphans = json_object_get(pool, "orphans");
    rf_autojson json_t *needed = json_array_size(orphans) ? rf_data_irreplaceable(model) : NULL, *guests = json_array();
    for (size_t i = json_array_size(orphans); i-- > 0;) {
        const char *guest = rf_json_string(needed, json_string_value(json_array_get(orphans, i)));
        if (guest && !rf_json_contains(guests, guest))
            json_array_append_new(guests, json_string(guest));
        if (guest)
            json_array_remove(orphans, i);
    }
    if (!json_array_size(orphans))
        drop_problem(pool, "/orphans");
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        rf_autofree char *suffix = rf_format("/surviving/%s", guest);
        add_problem(pool, suffix, false,
                    "has disks of %s that it does not use, and that may be its newest data; see 'sudo richtfest guest "
                    "recover %s'",
                    guest, guest);
    }
}

/* A failover leaves the disks in the pool main. It is no problem, because an admin's move has the same effect. */
static void check_placement(json_t *pool, const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name, *wanted = rf_json_field(pool, "name");
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; rf_guest_is_local(guest) && i < disks.count; i++)
        if (rf_same(rf_profile_disk_pool(guest->asked, i), wanted) && !rf_same(disks.items[i].pool, wanted) &&
            rf_image_reachable(disks.items[i].path))
            json_array_append_new(json_object_get(pool, "notes"),
                                  json_sprintf("the profile puts disk %zu of %s here, but it is in pool %s; `richtfest "
                                               "guest move %s --pool %s --disk %zu` moves it",
                                               i + 1, name, disks.items[i].pool, name, wanted, i + 1));
}

void rf_pools_check_failover(json_t *pools, const rf_node_model *model)
{
    for (size_t i = 0; i < json_array_size(pools); i++) {
        json_t *pool = json_array_get(pools, i);
        check_surviving(pool, model);
        for (size_t j = 0; !rf_json_true(pool, "shared") && j < model->guests_count; j++)
            check_placement(pool, &model->guests[j]);
        const bool usable = rf_json_true(pool, "shared") && rf_json_true(pool, "available");
        for (size_t j = 0; usable && j < model->guests_count; j++)
            if (belongs_in(&model->guests[j], rf_json_string(pool, "name")))
                check_failover(pool, &model->guests[j]);
    }
}

static void append_row(char **text, const json_t *pool)
{
    const json_t *guests = json_object_get(pool, "guests"), *array = json_object_get(pool, "array");
    const bool available = rf_json_true(pool, "available");
    const char *own = rf_json_true(pool, "degraded") ? "DEGRADED" : "available";
    const char *state = rf_json_string(array, "state") ?: own;
    rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(pool, "size", 0));
    rf_autofree char *free_space = rf_size_text((uint64_t)rf_json_integer(pool, "free", 0));
    rf_append(text, "%-16s %-8s %-7s %-12s %9s %9s ", rf_json_string(pool, "name"), rf_json_string(pool, "kind"),
              rf_json_string(pool, "level") ?: "-", available ? state : "UNAVAILABLE", available ? size : "-",
              available ? free_space : "-");
    for (size_t i = 0; i < json_array_size(guests); i++)
        rf_append(text, "%s%s", i ? ", " : " ", json_string_value(json_array_get(guests, i)));
    rf_append(text, "%s\n", json_array_size(guests) ? "" : " -");
}

char *rf_pools_text(const json_t *pools)
{
    if (!pools)
        return rf_strdup("");
    char *text =
        rf_format("%-16s %-8s %-7s %-12s %9s %9s  %s\n", "POOL", "KIND", "LEVEL", "STATE", "SIZE", "FREE", "GUESTS");
    size_t index, line;
    json_t *pool, *note;
    for (index = 0; index < json_array_size(pools); index++)
        append_row(&text, json_array_get(pools, index));
    json_array_foreach(pools, index, pool)
    {
        json_array_foreach(json_object_get(pool, "notes"), line, note)
        {
            rf_append(&text, "Pool %s: %s\n", rf_json_string(pool, "name"), json_string_value(note));
        }
    }
    return text;
}
