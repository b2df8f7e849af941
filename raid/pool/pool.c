/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/pool.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "raid/array/plan_array.h"
#include "raid/disk/consent.h"
#include "raid/disk/division.h"
#include "raid/disk/foreign.h"
#include "raid/inventory/inventory.h"

#include <string.h>

/* For each disk of the machine: what has it, or NULL. */
struct owners {
    size_t count;
    char **names;
    bool undivided; /* the system matches too many disks, and a pool some of them */
};

static void owners_clear(struct owners *owners)
{
    for (size_t i = 0; i < owners->count; i++)
        free(owners->names[i]);
    free(owners->names);
}

/* A disk that matches counts even if their number is wrong: it may be meant as a replacement. */
static void take_matching(struct owners *owners, const struct rf_match *match, const char *id, const char *owner)
{
    for (size_t i = 0; i < match->count; i++) {
        const struct rf_match_row *row = &match->rows[i];
        char **name = &owners->names[row->disk - match->machine->disks];
        if (!*name && (!row->reason || rf_disk_member(id, row->disk)))
            *name = rf_strdup(owner);
    }
}

static void take_main(struct owners *owners, const rf_profile *profile, const rf_machine *machine)
{
    rf_autoproblems rf_problems reported_elsewhere = {0};
    rf_automatch struct rf_match match = {0};
    rf_autofree const struct rf_pool **shares = rf_disks_divide(profile, machine);
    for (size_t i = 0; i < machine->disks_count; i++) {
        const char *pool = shares[i] ? shares[i]->name : rf_disk_pool_name(profile->node.id, &machine->disks[i]);
        owners->names[i] = pool ? rf_format("pool %s", pool) : NULL;
    }
    rf_match_disks(profile, machine, &match, &reported_elsewhere);
    take_matching(owners, &match, profile->node.id, "pool " RF_MAIN_POOL);
    for (size_t i = 0; !match.chosen_count && i < match.count; i++)
        owners->undivided |= !match.rows[i].reason && !rf_disk_member(profile->node.id, match.rows[i].disk) &&
                             rf_disk_suits_a_pool(profile, match.rows[i].disk);
}

/* The messages are written for storage.disks. */
static void report(const rf_problems *found, const char *id, const char *entry, const char *owner,
                   rf_problems *problems)
{
    rf_autofree char *prefix = rf_format("%s.disks", entry), *node = rf_format("node %s", id);
    rf_autofree char *level = rf_format("%s.level", entry);
    for (size_t i = 0; i < found->count; i++) {
        const struct rf_problem *problem = &found->items[i];
        rf_autofree char *key = rf_replace(problem->key ?: "storage.disks", "storage.disks", prefix);
        rf_autofree char *first = rf_replace(problem->text, "storage.disks", prefix);
        rf_autofree char *second = rf_replace(first, node, owner), *text = rf_replace(second, "this node", owner);
        rf_problem(problems, strcmp(key, "storage.level") == 0 ? level : key, "%s", text);
    }
}

static void check_lost(const struct rf_disk_pool *pool, const rf_layout *layout, const rf_machine *machine,
                       rf_problems *problems)
{
    if (pool->known && !pool->present && rf_pool_is_local(pool->asked))
        rf_problem(problems, "storage.disks",
                   "none of the disks of pool %s is present, and it is not created empty; connect them, or run "
                   "'richtfest pool forget %s' if they are lost",
                   pool->asked->name, pool->asked->name);
    for (size_t i = 0; layout && i < layout->disks_count; i++) {
        const struct rf_layout_disk *disk = &layout->disks[i];
        if (disk->committed && !rf_layout_disk_done(disk, rf_raid_recorded(disk, machine)))
            rf_problem(problems, "storage.disks", "the partition of disk %s was changed; it will not be written",
                       disk->name);
        else if (disk->committed && rf_pool_is_array(pool->asked) && rf_array_view(&layout->data, machine).blank[i])
            rf_problem(problems, "storage.disks",
                       "disk %s has lost its md superblock, and will not be written; if the pool runs without it, "
                       "wipe that disk (" RF_FOREIGN_EMPTY ") to rebuild it",
                       disk->name);
    }
}

/* Other pools' disks appear as being in use, which excludes them from matching and from consent. */
static void match_pool(const rf_profile *profile, const rf_machine *machine, struct owners *owners,
                       struct rf_disk_pool *pool, rf_problems *problems)
{
    rf_autofree char *id = rf_pool_id(profile->node.id, pool->asked->name);
    rf_autofree char *owner = rf_format("pool %s", pool->asked->name);
    rf_autofree struct rf_disk *disks = rf_alloc((machine->disks_count + 1) * sizeof(*disks));
    rf_autoproblems rf_problems found = {0};
    rf_automatch struct rf_match match = {0};
    const rf_profile view = rf_pool_view(profile, pool->asked, id);
    rf_machine rest = *machine;
    rest.disks = disks;
    for (size_t i = 0; i < machine->disks_count; i++) {
        disks[i] = machine->disks[i];
        if (owners->names[i] && strcmp(owners->names[i], owner) != 0 && !rf_disk_member(id, &disks[i]))
            disks[i].in_use = owners->names[i];
    }
    rf_match_disks(&view, &rest, &match, &found);
    if (found.count && owners->undivided) {
        rf_autofree char *advice = rf_division_advice(profile);
        rf_problems_clear(&found);
        rf_problem(&found, "storage.disks", "the system matches these disks too: %s", advice);
    }
    rf_foreign_check(&view, &rest, &match, &found);
    rf_autolayout rf_layout *layout = rf_layout_of_pool(&view, profile->node.id, pool->asked, &match, &found);
    rf_consent_give(&view, &rest, &match, layout, &found);
    check_lost(pool, layout, machine, &found);
    if (layout && rf_pool_is_array(pool->asked))
        rf_array_problems(layout, machine, &found);
    if (pool->asked->kind == RF_POOL_ZFS && machine->secure_boot)
        rf_problem(&found, "storage.disks",
                   "Secure Boot refuses the ZFS module, which the node compiles; disable it, or use `kind: xfs`");
    take_matching(owners, &match, id, owner);
    rf_autofree char *entry = rf_pool_key(profile, pool->asked);
    report(&found, id, entry, owner, problems);
    pool->wanted = found.count ? NULL : RF_STEAL(layout);
}

rf_layout *rf_pool_layout_present(const rf_profile *profile, const struct rf_pool *pool, const rf_machine *machine,
                                  rf_problems *problems)
{
    rf_autofree char *id = rf_pool_id(profile->node.id, pool->name);
    rf_automatch struct rf_match match = {.machine = machine};
    const rf_profile view = rf_pool_view(profile, pool, id);
    bool seen[RF_MEMBERS_MAX + 1] = {0}, committed = false;
    for (const struct rf_disk *disk = machine->disks; disk && disk < machine->disks + machine->disks_count; disk++) {
        const unsigned member = disk->partitions_count ? rf_disk_member(id, disk) : 0;
        if (member && seen[member]) {
            rf_problem(problems, "storage.pools", "two disks claim to be disk %u of pool %s; disconnect the copy",
                       member, pool->name);
            return NULL;
        }
        seen[member] = true;
        committed |= rf_disk_committed(id, disk);
        if (member)
            *(const struct rf_disk **)rf_array_add(&match.chosen, &match.chosen_count, sizeof(*match.chosen)) = disk;
    }
    return committed ? rf_layout_of_pool(&view, profile->node.id, pool, &match, problems) : NULL;
}

void rf_disk_pools_match(const rf_profile *profile, const rf_machine *machine, struct rf_disk_pools *ret_pools,
                         rf_problems *problems)
{
    RF_CLEANUP(owners_clear)
    struct owners owners = {.count = machine->disks_count,
                            .names = rf_alloc((machine->disks_count + 1) * sizeof(char *))};
    ret_pools->count = profile->storage.pools_count;
    if (ret_pools->count)
        take_main(&owners, profile, machine);
    for (size_t i = 0; i < ret_pools->count; i++) {
        struct rf_disk_pool *pool = &ret_pools->items[i];
        *pool = (struct rf_disk_pool){.asked = &profile->storage.pools[i]};
        pool->known = json_object_get(json_object_get(machine->node, "pools"), pool->asked->name);
        if (!rf_pool_has_disks(pool->asked))
            continue;
        pool->present = rf_pool_layout_present(profile, pool->asked, machine, problems);
        match_pool(profile, machine, &owners, pool, problems);
    }
}

void rf_disk_pools_clear(struct rf_disk_pools *pools)
{
    for (size_t i = 0; i < pools->count; i++) {
        rf_layout_free(pools->items[i].present);
        rf_layout_free(pools->items[i].wanted);
    }
    pools->count = 0;
}
