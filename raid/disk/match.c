/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/match.h"

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/disk/conditions.h"
#include "raid/disk/division.h"
#include "raid/disk/layout.h"
#include "raid/inventory/inventory.h"

#include <string.h>
#include <strings.h>

static int text_order(const char *left, const char *right)
{
    if (!left || !right)
        return (left == NULL) - (right == NULL);
    return strcmp(left, right);
}

int rf_disk_order(const struct rf_disk *left, const struct rf_disk *right)
{
    int order = text_order(left->serial, right->serial);
    if (order == 0)
        order = text_order(left->wwn, right->wwn);
    return order ? order : text_order(left->by_path, right->by_path);
}

unsigned rf_disk_member(const char *node_id, const struct rf_disk *disk)
{
    for (unsigned member = 1; disk->table_uuid && member <= RF_MEMBERS_MAX; member++) {
        char uuid[RF_UUID_TEXT];
        rf_autofree char *what = rf_format("disk/%u", member);
        rf_uuid(node_id, what, uuid);
        if (strcasecmp(uuid, disk->table_uuid) == 0)
            return member;
    }
    return 0;
}

char *rf_pool_id(const char *node_id, const char *pool)
{
    return rf_format("%s/pool/%s", node_id, pool);
}

const char *rf_disk_pool_name(const char *node_id, const struct rf_disk *disk)
{
    for (size_t i = 0; i < disk->partitions_count; i++) {
        const char *name = disk->partitions[i].name;
        if (!name || !rf_starts_with(name, RF_POOL_ARRAY_PREFIX))
            continue;
        rf_autofree char *id = rf_pool_id(node_id, name + strlen(RF_POOL_ARRAY_PREFIX));
        if (rf_disk_member(id, disk))
            return name + strlen(RF_POOL_ARRAY_PREFIX);
    }
    return NULL;
}

/* Array data unlocks a pool, so it has no key of the TPM or the Tang server. */
rf_profile rf_pool_view(const rf_profile *profile, const struct rf_pool *pool, char *id)
{
    rf_profile view = *profile;
    memset(&view.storage, 0, sizeof(view.storage));
    view.node.id = id;
    view.storage.match = pool->match;
    view.storage.count = pool->count;
    view.storage.spares = pool->spares;
    view.storage.level = pool->level;
    view.storage.foreign = profile->storage.foreign;
    if (profile->storage.encryption.unlock != RF_UNLOCK_NONE)
        view.storage.encryption.unlock = RF_UNLOCK_PASSPHRASE;
    return view;
}

bool rf_disk_suits_a_pool(const rf_profile *profile, const struct rf_disk *disk)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        rf_autofree char *id = rf_pool_id(profile->node.id, profile->storage.pools[i].name);
        const rf_profile view = rf_pool_view(profile, &profile->storage.pools[i], id);
        rf_autofree char *reason = rf_disk_mismatch(&view, disk, true);
        if (!reason && rf_pool_has_disks(&profile->storage.pools[i]))
            return true;
    }
    return false;
}

static int row_order(const void *left, const void *right)
{
    const struct rf_match_row *a = left, *b = right;
    int order = rf_disk_order(a->disk, b->disk);
    return order ? order : strcmp(a->disk->name, b->disk->name); /* for the table only: twins are never chosen */
}

static void make_rows(const rf_profile *profile, const rf_machine *machine, struct rf_match *match)
{
    const bool tolerant = rf_disks_need_tolerance(profile, machine);
    rf_autofree const struct rf_pool **pools = rf_disks_divide(profile, machine);
    for (size_t i = 0; i < machine->disks_count; i++) {
        struct rf_match_row *row = rf_array_add(&match->rows, &match->count, sizeof(*row));
        row->disk = &machine->disks[i];
        row->reason = rf_disk_mismatch(profile, row->disk, tolerant);
        if (!row->reason && pools[i])
            row->reason = rf_format("reserved for pool %s", pools[i]->name);
    }
    if (match->count)
        qsort(match->rows, match->count, sizeof(*match->rows), row_order);
}

/* Columns as wide as their widest cell; the last one is free. */
/* "matches, disk 2 of this node": a person who has to take one out sees which. The caller frees it. */
static char *verdict(const char *node_id, const struct rf_match_row *row)
{
    const unsigned member = rf_disk_member(node_id, row->disk);
    if (row->reason)
        return rf_format("no: %s", row->reason);
    return member ? rf_format("matches, disk %u of this node", member) : rf_strdup("matches");
}

char *rf_match_table(const char *node_id, const rf_machine *machine, const struct rf_match_row *rows, size_t count)
{
    int name = 0, size = 0, label = 0;
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *text = rf_size_text(rows[i].disk->size);
        rf_autofree char *identity = rf_disk_label_in(machine, rows[i].disk);
        name = (int)strlen(rows[i].disk->name) > name ? (int)strlen(rows[i].disk->name) : name;
        size = (int)strlen(text) > size ? (int)strlen(text) : size;
        label = (int)strlen(identity) > label ? (int)strlen(identity) : label;
    }
    char *table = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct rf_match_row *row = &rows[i];
        rf_autofree char *text = rf_size_text(row->disk->size);
        rf_autofree char *identity = rf_disk_label_in(machine, row->disk);
        rf_autofree char *what = verdict(node_id, row);
        rf_append(&table, "\n    %-*s  %*s  %-*s  %s", name, row->disk->name, size, text, label, identity, what);
    }
    return table ? table : rf_strdup("\n    (this machine has no disks)");
}

/* Disks that are not chosen count too if they have the same size: the steps search all disks by identity and size. */
static const struct rf_disk *twin_of(const struct rf_match *match, const struct rf_disk *disk)
{
    for (size_t i = 0; i < match->count; i++) {
        const struct rf_match_row *row = &match->rows[i];
        if ((!row->reason || row->disk->size == disk->size) && rf_disk_conflicts(match->machine, disk, row->disk))
            return row->disk;
    }
    return NULL;
}

static bool twins(const struct rf_match *match, rf_problems *problems)
{
    for (size_t i = 0; i < match->chosen_count; i++) {
        const struct rf_disk *disk = match->chosen[i], *twin = twin_of(match, disk);
        if (!twin)
            continue;
        const bool one_serial = text_order(disk->serial, twin->serial) == 0;
        const struct rf_disk shared = {
            .serial = one_serial ? disk->serial : NULL, .wwn = disk->wwn, .by_path = disk->by_path};
        rf_autofree char *label = rf_disk_label(&shared);
        rf_problem(problems, "storage.disks.match",
                   "cannot distinguish %s from %s (%s): they may be two paths to one disk; disconnect one path, or "
                   "give each disk its own serial number and WWN",
                   disk->name, twin->name, label);
        return true;
    }
    return false;
}

/* The advice if a disk would match but for being the install medium; else NULL. The caller frees it. */
static char *medium_advice(const rf_profile *profile, const struct rf_match *match)
{
    for (size_t i = 0; i < match->count; i++) {
        struct rf_disk disk = *match->rows[i].disk;
        if (!disk.in_use || !rf_starts_with(disk.in_use, RF_USE_MEDIUM))
            continue;
        disk.in_use = NULL;
        rf_autofree char *reason = rf_disk_mismatch(profile, &disk, true);
        if (!reason && disk.size > RF_LAYOUT_SYSTEM_MIN + RF_LAYOUT_DATA_MIN)
            return rf_format("%s is the installation medium: " RF_MEDIUM_REMEDY, disk.name);
    }
    return NULL;
}

/* " (4 members and 1 spare)": where it is not just members that are all there. */
static char *composition(const rf_profile *profile)
{
    unsigned missing = profile->storage.missing, spares = profile->storage.spares;
    if (spares)
        return rf_format(" (%u members and %u spare%s)", profile->storage.count, spares, spares == 1 ? "" : "s");
    return missing ? rf_format(" (of %u members %u %s missing on purpose)", profile->storage.count, missing,
                               missing == 1 ? "is" : "are")
                   : rf_strdup("");
}

static bool overlaps_a_pool(const rf_profile *profile, const struct rf_match *match)
{
    for (size_t i = 0; i < match->chosen_count; i++)
        if (rf_disk_suits_a_pool(profile, match->chosen[i]))
            return true;
    return false;
}

static char *advice_for(const rf_profile *profile, const struct rf_match *match)
{
    const struct rf_disk_match *conditions = &profile->storage.match;
    unsigned asked = rf_profile_disks(profile), ours = 0;
    for (size_t i = 0; i < match->chosen_count; i++)
        ours += rf_disk_member(profile->node.id, match->chosen[i]) > 0;
    rf_autofree char *absent = rf_disks_absent(conditions, match->machine);
    char *medium = match->chosen_count + 1 == asked ? medium_advice(profile, match) : NULL;
    if (match->chosen_count < asked)
        return medium
                   ?: absent ? rf_format("no disk is %s", absent)
                             : rf_strdup("add disks or widen storage.disks.match");
    if (profile->storage.missing)
        return rf_strdup("narrow storage.disks.match, or remove storage.missing if the missing disk is now present");
    if (ours)
        return rf_strdup("remove the disk being replaced, or narrow storage.disks.match to the intended disks");
    if (conditions->serial.count > 1 || conditions->wwn.count > 1 || conditions->path.count > 1)
        return rf_format("to use all listed disks, set storage.disks.count to %zu",
                         match->chosen_count - profile->storage.spares);
    return overlaps_a_pool(profile, match) ? rf_division_advice(profile)
                                           : rf_strdup("narrow storage.disks.match to the intended disks");
}

static void report_number(const rf_profile *profile, const struct rf_match *match, rf_problems *problems)
{
    const unsigned asked = rf_profile_disks(profile);
    rf_autofree char *advice = advice_for(profile, match);
    rf_autofree char *table = rf_match_table(profile->node.id, match->machine, match->rows, match->count);
    rf_autofree char *parts = composition(profile);
    rf_problem(problems, "storage.disks", "the profile requires %u disk%s%s, but %zu of %zu match; %s%s", asked,
               asked == 1 ? "" : "s", parts, match->chosen_count, match->count, advice, table);
}

void rf_match_disks(const rf_profile *profile, const rf_machine *machine, struct rf_match *ret_match,
                    rf_problems *problems)
{
    struct rf_match match = {.machine = machine};
    make_rows(profile, machine, &match);
    for (size_t i = 0; i < match.count; i++)
        if (!match.rows[i].reason)
            *(const struct rf_disk **)rf_array_add(&match.chosen, &match.chosen_count, sizeof(*match.chosen)) =
                match.rows[i].disk;
    if (match.chosen_count != rf_profile_disks(profile)) {
        report_number(profile, &match, problems);
        match.chosen_count = 0;
    } else if (twins(&match, problems)) {
        match.chosen_count = 0;
    }
    *ret_match = match;
}

void rf_match_clear(struct rf_match *match)
{
    for (size_t i = 0; i < match->count; i++)
        free(match->rows[i].reason);
    free(match->rows);
    free(match->chosen);
    *match = (struct rf_match){0};
}
