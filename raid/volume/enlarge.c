/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/volume/enlarge.h"

#include "raid/array/plan_array.h"

/* Space inside the data partition that an interrupted or postponed growth has left unused. */
static uint64_t unused_inside(const rf_layout *layout, uint64_t partition, const rf_machine *machine)
{
    const uint64_t used = rf_array_view(&layout->data, machine).used;
    return used && used + RF_LAYOUT_MEMBER_SLACK < partition ? partition - used : 0;
}

uint64_t rf_enlarge_unused(const rf_layout *layout, const struct rf_layout_disk *disk, const rf_machine *machine)
{
    const struct rf_disk *recorded = rf_raid_recorded(disk, machine);
    uint64_t unused = disk->unused;
    for (size_t i = 0; recorded && i < recorded->partitions_count; i++) {
        const struct rf_partition *part = &recorded->partitions[i];
        if (part->number > RF_PARTS)
            unused -= part->size < unused ? part->size : unused;
    }
    unused += unused_inside(layout, disk->parts[RF_PART_DATA].size, machine);
    return unused < RF_LAYOUT_WORTH_SAYING ? 0 : unused;
}

static bool can_gain(const rf_layout *layout, const rf_machine *machine)
{
    const uint64_t target = layout->disks[0].data_target;
    for (size_t i = 0; i < layout->disks_count; i++)
        if (layout->disks[i].parts[RF_PART_DATA].size < target)
            return true;
    return unused_inside(layout, target, machine) > 0;
}

static bool is_complete(const rf_layout *layout, const rf_machine *machine)
{
    for (size_t i = 0; i < layout->disks_count; i++)
        if (!layout->disks[i].committed)
            return false;
    struct rf_array_view view = rf_array_view(&layout->data, machine);
    view.frozen = false; /* by a killed mdadm: the same run thaws it */
    return !rf_array_missing(&layout->data) && rf_array_is_done(&layout->data, &view);
}

static bool has_extra_partition(const rf_layout *layout, const rf_machine *machine)
{
    for (size_t i = 0; i < layout->disks_count; i++) {
        const struct rf_disk *recorded = rf_raid_recorded(&layout->disks[i], machine);
        if (recorded && recorded->partitions_count > RF_PARTS)
            return true;
    }
    return false;
}

const char *rf_enlarge_obstacle(const rf_layout *layout, const rf_machine *machine)
{
    if (!can_gain(layout, machine))
        return "another disk is smaller; enlarge or replace it";
    if (layout->data.level == RF_LEVEL_RAID10 && layout->data.copies == RF_COPIES_FAR)
        return "RAID10 with `layout: far` cannot grow";
    if (has_extra_partition(layout, machine))
        return "a disk has a partition that Richtfest did not create; remove it to let the array grow";
    if (!is_complete(layout, machine))
        return "array data grows only when all its disks are present and bootable";
    if (!rf_recorded_volume(machine, &layout->images))
        return "array data grows only when it is running and unlocked";
    return NULL;
}
