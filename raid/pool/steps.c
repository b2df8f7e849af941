/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/steps.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "raid/array/plan_array.h"
#include "raid/array/steps.h"
#include "raid/disk/consent.h"
#include "raid/disk/steps.h"
#include "raid/pool/content.h"
#include "raid/pool/start.h"
#include "raid/pool/zfs.h"
#include "raid/volume/steps.h"

#include <string.h>

enum { FIRST_LANE = 80100 }; /* beside those of raid/plan.c */

static struct rf_step *add(rf_plan *plan, const struct rf_step_ops *ops, const void *arg, const char *id,
                           const char *title)
{
    return rf_plan_add(plan, ops, arg, RF_PHASE_NODE, id, "%s", title);
}

/* A step "ID/N" for each disk without its mark. */
static void add_for_new(const rf_layout *layout, const struct rf_step_ops *ops, const char *id, const char *verb,
                        const char *rest, rf_plan *plan)
{
    for (const struct rf_layout_disk *disk = layout->disks; disk < layout->disks + layout->disks_count; disk++) {
        rf_autofree char *own = rf_format("%s/%u", id, disk->member);
        if (!disk->committed)
            rf_plan_add(plan, ops, disk, RF_PHASE_NODE, own, "%s disk %u %s", verb, disk->member, rest);
    }
}

static void add_partitions(const rf_layout *layout, const rf_machine *machine, rf_plan *plan)
{
    rf_clear_steps(layout, plan);
    for (const struct rf_layout_disk *disk = layout->disks; disk < layout->disks + layout->disks_count; disk++) {
        rf_autofree char *id = rf_format("partition/%u", disk->member), *label = rf_layout_disk_label(disk);
        rf_autofree char *size = rf_size_text(disk->size);
        rf_autofree char *title = rf_format("Partition disk %u: %s, %s", disk->member, label, size);
        if (!disk->committed)
            add(plan, &rf_step_partition, disk, id, title)->done =
                rf_layout_disk_done(disk, rf_raid_recorded(disk, machine));
    }
}

static void add_marks(const rf_layout *layout, rf_plan *plan)
{
    add_for_new(layout, &rf_step_pool_mark, "mark", "Mark", "as holding the pool's data", plan);
}

/* Nothing is stored in the pool before a disk has its mark, so each step may start over until then. */
static void add_creation(const struct rf_pool *pool, const rf_layout *layout, const rf_machine *machine, rf_plan *plan)
{
    add_partitions(layout, machine, plan);
    rf_array_step(layout, &layout->data, machine, plan);
    if (layout->encryption.parent)
        add(plan, &rf_step_encryption, &layout->encryption, "encryption", "Encrypt the array (LUKS2)");
    rf_pool_content(pool)->add_creation(layout, plan);
    add_marks(layout, plan);
}

static const struct rf_layout_disk *new_disk(const rf_layout *layout, const struct rf_array_view *view)
{
    for (size_t i = 0; i < layout->disks_count; i++)
        if (view->blank[i] && !layout->disks[i].committed)
            return &layout->disks[i];
    return NULL;
}

static void add_enlargement(const rf_layout *layout, const struct rf_array_view *view, rf_plan *plan)
{
    const uint64_t target = layout->disks[0].data_target;
    if (!rf_array_is_done(&layout->data, view) || !view->used || view->used + RF_LAYOUT_MEMBER_SLACK >= target)
        return;
    for (const struct rf_layout_disk *disk = layout->disks; disk < layout->disks + layout->disks_count; disk++) {
        rf_autofree char *id = rf_format("grow/partition-%u", disk->member);
        rf_autofree char *title = rf_format("Grow the partition of disk %u", disk->member);
        add(plan, &rf_step_grow_partition, disk, id, title)->done = disk->parts[RF_PART_DATA].size >= target;
    }
    add(plan, &rf_step_grow_array, &layout->data, "grow/array", "Grow the array into its larger partitions");
}

static void add_members(const rf_layout *layout, const rf_machine *machine, bool ask, rf_plan *plan, char **waiting)
{
    const struct rf_array_view view = rf_array_view(&layout->data, machine);
    const struct rf_layout_disk *fresh = new_disk(layout, &view);
    if (fresh && ask) {
        rf_append(waiting, "%sdisk %s can join array %s: `richtfest apply --node` adds it", *waiting ? "\n" : "",
                  fresh->name, layout->data.name);
        return;
    }
    add_partitions(layout, machine, plan);
    rf_array_step(layout, &layout->data, machine, plan)->ops = &rf_step_join;
    add_marks(layout, plan);
    add_enlargement(layout, &view, plan);
}

/* A machine description does not show these, so no plan does; each run probes them. */
static void add_upkeep(const struct rf_pool *pool, const rf_layout *layout, rf_plan *plan)
{
    if (layout->encryption.parent)
        add(plan, &rf_step_grow_encryption, &layout->encryption, "grow/encryption", "Grow the encrypted volume")->done =
            true;
    rf_pool_content(pool)->add_growth(layout, plan);
}

static void adopt(struct rf_step *step, const char *pool, unsigned lane)
{
    rf_autofree char *id = step->id, *title = step->title;
    step->id = rf_format("pool/%s%s%s", pool, *id ? "/" : "", id);
    step->title = rf_format("Pool %s: %s", pool, title);
    step->phase = RF_PHASE_NODE;
    step->lane = lane;
    step->independent = true;
}

static bool is_available(const struct rf_disk_pool *pool, const rf_machine *machine)
{
    return rf_json_true(json_object_get(json_object_get(machine->node, "pools"), pool->asked->name), "available");
}

static void add_start(const struct rf_disk_pool *pool, const rf_machine *machine, rf_plan *plan)
{
    rf_autofree char *title = rf_format("Mount it on " RF_POOLS_DIR "/%s", pool->asked->name);
    add(plan, &rf_step_pool_start, pool, "", title)->done = is_available(pool, machine);
}

/* An existing pool starts first, so that its guests run whatever becomes of a new disk. */
static void add_array_pool(const struct rf_disk_pool *pool, const rf_machine *machine, bool ask, rf_plan *plan,
                           char **waiting)
{
    if (pool->wanted && !pool->present)
        add_creation(pool->asked, pool->wanted, machine, plan);
    add_start(pool, machine, plan);
    if (!pool->present)
        return;
    if (pool->present->encryption.parent)
        add(plan, &rf_step_keys, &pool->present->encryption, "keys", "Verify the encryption keys")->done = true;
    if (pool->wanted)
        add_members(pool->wanted, machine, ask, plan, waiting);
    add_upkeep(pool->asked, pool->present, plan);
    add(plan, &rf_step_pool_record, pool, "record", "Record the members that are in sync")->done = true;
}

/* Returns whether there are any that may be used now. */
static bool add_separate_disks(const struct rf_disk_pool *pool, const rf_machine *machine, bool ask, rf_plan *plan,
                               char **waiting)
{
    const rf_layout *layout = pool->wanted;
    const char *fresh = NULL;
    for (size_t i = 0; layout && i < layout->disks_count; i++)
        fresh = layout->disks[i].committed ? fresh : layout->disks[i].name;
    if (!fresh)
        return false;
    if (ask && pool->known) {
        rf_append(waiting, "%sdisk %s can join pool %s: `richtfest apply --node` adds it", *waiting ? "\n" : "", fresh,
                  pool->asked->name);
        return false;
    }
    add_partitions(layout, machine, plan);
    if (layout->encryption.parent)
        add_for_new(layout, &rf_step_separate_encrypt, "encryption", "Encrypt", "(LUKS2)", plan);
    return true;
}

static void add_separate_keys(const rf_layout *layout, rf_plan *plan)
{
    for (size_t i = 0; layout && layout->encryption.parent && i < layout->disks_count; i++) {
        rf_autofree char *id = rf_format("keys/%u", layout->disks[i].member);
        if (layout->disks[i].committed)
            add(plan, &rf_step_keys, layout->disks[i].encryption, id, "Verify a disk's encryption keys")->done = true;
    }
}

static void add_zfs_pool(const struct rf_disk_pool *pool, const rf_machine *machine, bool ask, rf_plan *plan,
                         char **waiting)
{
    add(plan, &rf_step_zfs_module, pool, "module", "Load the ZFS module, after compiling it once")->done =
        is_available(pool, machine);
    if (!pool->present && add_separate_disks(pool, machine, ask, plan, waiting)) {
        add(plan, &rf_step_zfs_create, pool, "zpool", "Create the zpool");
        add_marks(pool->wanted, plan);
    }
    add_start(pool, machine, plan);
    if (!pool->present)
        return;
    add(plan, &rf_step_zfs_online, pool->present, "online", "Bring returned disks online")->done = true;
    add(plan, &rf_step_zfs_cached, pool->present, "direct-io", "Disable direct I/O")->done = true;
    add_separate_keys(pool->present, plan);
    add(plan, &rf_step_zfs_shape, pool, "shape", "Compare the zpool with the profile")->done = true;
    if (add_separate_disks(pool, machine, ask, plan, waiting)) {
        add_for_new(pool->wanted, &rf_step_zfs_replace, "replace", "Resilver", "from the others", plan);
        add_marks(pool->wanted, plan);
    }
}

/* postinstall/ceph continues with these disks. */
static void add_ceph_disks(const struct rf_disk_pool *pool, const rf_machine *machine, bool ask, rf_plan *plan,
                           char **waiting)
{
    if (pool->present || pool->wanted)
        add(plan, &rf_step_separate_offer, pool->present, "disks", "Open its disks")->done = true;
    add_separate_keys(pool->present, plan);
    if (!add_separate_disks(pool, machine, ask, plan, waiting))
        return;
    add_for_new(pool->wanted, &rf_step_separate_label, "label", "Label", "for a new OSD", plan);
    add_marks(pool->wanted, plan);
    add(plan, &rf_step_separate_offer, pool->wanted, "new-disks", "Open the new disks");
}

void rf_pool_steps(const struct rf_disk_pools *pools, const rf_machine *machine, bool ask, rf_plan *plan,
                   char **waiting)
{
    static typeof(add_array_pool) *const kinds[] = {[RF_POOL_XFS] = add_array_pool,
                                                    [RF_POOL_LVM_THIN] = add_array_pool,
                                                    [RF_POOL_ZFS] = add_zfs_pool,
                                                    [RF_POOL_CEPH] = add_ceph_disks};
    for (size_t i = 0; i < pools->count; i++) {
        size_t step = plan->count;
        if (rf_pool_has_disks(pools->items[i].asked))
            kinds[pools->items[i].asked->kind](&pools->items[i], machine, ask, plan, waiting);
        for (; step < plan->count; step++)
            adopt(&plan->steps[step], pools->items[i].asked->name, FIRST_LANE + (unsigned)i);
    }
}
