/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/volume/plan_grow.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/array/plan_array.h"
#include "raid/disk/level.h"
#include "raid/disk/steps.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/enlarge.h"
#include "raid/volume/steps.h"

/* More than LUKS2, LVM and XFS lose to headers and rounding, and less than an array grows by. Not a percentage: a large
 * disk may be enlarged by little. */
#define WORTH_LEAST (UINT64_C(512) << 20)

/* On a node these run beside the guests, whose lanes begin at 1 and whose network's begin at 89999 (postinstall/model/node.h): a lane of their
 * own, so that nobody's failure ends anybody else's. */
enum { LANE_ON_NODE = 80000 };

static bool clearly_less(uint64_t has, uint64_t could)
{
    return has + WORTH_LEAST < could;
}

static bool array_gains(const struct rf_layout_array *array, const rf_machine *machine)
{
    struct rf_array_view view = rf_array_view(array, machine);
    return view.ours && view.raid_disks < array->raid_disks && rf_level_row(array->level)->striped;
}

/* What a reshape that has ended, or a run that was cut short, has left to do. A description without a size is not asked. */
static bool room_is_unused(const rf_layout *layout, const rf_machine *machine)
{
    const struct rf_volume *array = rf_recorded_array(machine, &layout->data);
    const struct rf_volume *volume = rf_recorded_volume(machine, &layout->images);
    if (!array || !volume)
        return false;
    const struct rf_signature *xfs = rf_signature_find(volume->signatures, volume->signatures_count, "xfs");
    return clearly_less(volume->size, array->size / 100 * layout->images.percent) ||
           (xfs && xfs->size && clearly_less(xfs->size, volume->size));
}

static void add_partition(const struct rf_layout_disk *disk, enum rf_phase phase, rf_plan *plan)
{
    const uint64_t size = disk->parts[RF_PART_DATA].size;
    rf_autofree char *id = rf_format("grow/partition-%u", disk->member);
    rf_autofree char *label = rf_layout_disk_label(disk), *target = rf_size_text_binary(disk->data_target);
    struct rf_step *step = rf_plan_add(plan, &rf_step_grow_partition, disk, phase, id,
                                       "Grow the data partition of disk %u (%s) to %s", disk->member, label, target);
    step->done = size >= disk->data_target;
}

static void add_enlargement(const rf_layout *layout, const rf_machine *machine, enum rf_phase phase, rf_plan *plan)
{
    for (size_t i = 0; i < layout->disks_count; i++)
        add_partition(&layout->disks[i], phase, plan);
    struct rf_step *step = rf_plan_add(plan, &rf_step_grow_array, &layout->data, phase, "grow/array",
                                       "Grow array data into its larger partitions");
    if (rf_array_view(&layout->data, machine).frozen)
        rf_step_after(step, "array/data", false);
}

void rf_grow_steps(const rf_layout *layout, const rf_machine *machine, unsigned lane, rf_plan *plan)
{
    static const struct {
        const struct rf_step_ops *ops;
        const char *id, *title;
    } rows[] = {
        {&rf_step_grow_encryption, "grow/encryption", "Grow the encrypted volume to the new size of array data"},
        {&rf_step_grow_group, "grow/group", "Grow the volume group to the new size of array data"},
        {&rf_step_grow_volume, "grow/volume", "Grow volume images to its share of the group"},
        {&rf_step_grow_filesystem, "grow/filesystem", "Grow file system images to fill its volume"},
    };
    bool node = machine->environment == RF_ENV_NODE;
    const struct rf_layout_filesystem *images = rf_layout_filesystem(layout, "images");
    const enum rf_phase phase = node ? RF_PHASE_NODE : RF_PHASE_INSTALL;
    const size_t first = plan->count;
    if (!rf_enlarge_obstacle(layout, machine))
        add_enlargement(layout, machine, phase, plan);
    else if (!room_is_unused(layout, machine) && (node || !array_gains(&layout->data, machine)))
        return;
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        const void *arg = rows[i].ops == &rf_step_grow_filesystem ? (const void *)images : &layout->images;
        if (rows[i].ops == &rf_step_grow_encryption)
            arg = &layout->encryption;
        if (rows[i].ops == &rf_step_grow_encryption && layout->encryption.unlock == RF_UNLOCK_NONE)
            continue;
        rf_plan_add(plan, rows[i].ops, arg, phase, rows[i].id, "%s", rows[i].title);
    }
    for (size_t i = first; i < plan->count; i++) {
        plan->steps[i].lane = node ? LANE_ON_NODE : lane;
        plan->steps[i].independent = node; /* guests start all the same */
    }
}
