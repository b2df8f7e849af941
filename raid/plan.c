/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/plan.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/array/plan_array.h"
#include "raid/disk/consent.h"
#include "raid/disk/fit.h"
#include "raid/disk/foreign.h"
#include "raid/disk/level.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/encryption.h"
#include "raid/volume/filesystem.h"
#include "raid/volume/plan_grow.h"
#include "raid/volume/steps.h"

#include <string.h>
#include <strings.h>

static bool partitioned(const struct rf_layout_disk *layout, const rf_machine *machine)
{
    const struct rf_disk *disk = rf_raid_recorded(layout, machine);
    return disk && rf_layout_disk_done(layout, disk);
}

/* An interrupted run leaves unfinished tables, a finished installation does not. */
static void check_tables(const rf_layout *layout, const rf_machine *machine, rf_problems *problems)
{
    for (size_t i = 0; layout && i < layout->disks_count; i++) {
        const struct rf_layout_disk *disk = &layout->disks[i];
        if (!disk->committed || partitioned(disk, machine))
            continue;
        rf_problem(problems, "storage.disks",
                   "disk %s is disk %u of node %s and is bootable, but its partitions do not match the node's layout; "
                   "it holds the node's data and will not be written. Restore its partition table from a rescue system "
                   "or, if the data is not needed, wipe all of this node's disks there (" RF_FOREIGN_EMPTY ")",
                   disk->name, disk->member, disk->node_id);
    }
}

int rf_raid_plan(const rf_profile *profile, const rf_machine *machine, rf_layout **ret_layout, rf_problems *problems,
                 rf_error **err)
{
    if (!profile->node.id || !*profile->node.id)
        return rf_fail(err, RF_BAD_PROFILE, "node.id: is missing; all names on the disks derive from it");
    size_t before = problems->count;
    rf_automatch struct rf_match match = {0};
    rf_match_disks(profile, machine, &match, problems);
    rf_fit_check(profile, machine, &match, problems);
    rf_foreign_check(profile, machine, &match, problems);
    rf_autolayout rf_layout *layout = rf_layout_new(profile, &match, problems);
    rf_consent_check(profile, machine, &match, layout, problems);
    check_tables(layout, machine, problems);
    if (layout)
        rf_array_problems(layout, machine, problems);
    if (layout)
        rf_encryption_problems(layout, machine, problems);
    *ret_layout = problems->count == before ? RF_STEAL(layout) : NULL;
    return 0;
}

static bool filesystem_done(const rf_layout *layout, const struct rf_layout_filesystem *filesystem,
                            const rf_machine *machine)
{
    const struct rf_partition *part = rf_recorded_partition(machine, filesystem->device);
    const struct rf_volume *volume = NULL;
    if (strcmp(filesystem->device, layout->system.device) == 0)
        volume = rf_recorded_array(machine, &layout->system);
    else if (strcmp(filesystem->device, layout->images.device) == 0)
        volume = rf_recorded_volume(machine, &layout->images);
    else if (strcmp(filesystem->device, layout->private.device) == 0)
        volume = rf_recorded_volume(machine, &layout->private);
    bool complete = false;
    if (part)
        return rf_filesystem_ours(filesystem, part->signatures, part->signatures_count, &complete) && complete;
    return volume && rf_filesystem_ours(filesystem, volume->signatures, volume->signatures_count, &complete) &&
           complete;
}

/* What does not wait for each other runs side by side: first the disks' tables, then the system's chain, the data's chain and
 * the ESPs. */
enum { LANE_SYSTEM = 1, LANE_DATA, LANE_ESP };

/* Lookalikes are partitioned one after the other. If two are paths to one disk after all, the second step finds the
 * table of the first and stops before any array exists. */
enum { LANE_LOOKALIKES = RF_MEMBERS_MAX + 1 };

/* On a node, beside the lanes of raid/volume/plan_grow.c and installer/deploy/join.c. */
enum { LANE_KEYS = 80002 };

/* What mixed sizes cost: the smallest disk decides for all. */
static void append_unused(const struct rf_layout_disk *disk, char **title)
{
    const uint64_t data = disk->parts[RF_PART_DATA].size;
    const uint64_t gain = disk->data_target > data ? disk->data_target - data : 0;
    if (disk->unused < gain + RF_LAYOUT_WORTH_SAYING)
        return;
    rf_autofree char *size = rf_size_text(disk->unused - gain);
    rf_append(title, " (%s stay unused because another disk is smaller)", size);
}

static void add_partition(const struct rf_layout_disk *disk, const rf_machine *machine, rf_plan *plan)
{
    rf_autofree char *id = rf_format("partition/%u", disk->member);
    rf_autofree char *label = rf_layout_disk_label(disk);
    rf_autofree char *size = rf_size_text(disk->size);
    struct rf_step *step =
        rf_plan_add(plan, &rf_step_partition, disk, RF_PHASE_INSTALL, id, "Partition disk %u: %s, %s%s%s", disk->member,
                    label, size, disk->model ? ", " : "", disk->model ? disk->model : "");
    append_unused(disk, &step->title);
    const struct rf_disk *is = rf_raid_recorded(disk, machine);
    step->lane = disk->has_lookalike ? LANE_LOOKALIKES : disk->member;
    step->done = partitioned(disk, machine);
    if (!step->done && is && is->table_uuid && !disk->consent) /* any other table is foreign, and cleared before */
        step->destroys = rf_strdup("the unfinished partition table of an earlier run");
}

static void add_array(const rf_layout *layout, const struct rf_layout_array *array, unsigned lane,
                      const rf_machine *machine, rf_plan *plan)
{
    struct rf_step *step = rf_array_step(layout, array, machine, plan);
    step->lane = lane;
    step->barrier = lane == LANE_SYSTEM;
}

/* What a finished installation has on its arrays is never made again (raid/disk/lost.h), and a live system that has not assembled them can't see it. So
 * the encryption, the volume and the file systems count as done there. */
static void add_encryption(const struct rf_layout_encryption *encryption, const rf_machine *machine, rf_plan *plan)
{
    static const char *const by[] = {
        [RF_UNLOCK_TPM2] = "unlocked by this machine's TPM",
        [RF_UNLOCK_TANG] = "unlocked by the Tang server",
        [RF_UNLOCK_PASSPHRASE] = "unlocked manually",
    };
    if (encryption->unlock == RF_UNLOCK_NONE)
        return;
    struct rf_step *step = rf_plan_add(plan, &rf_step_encryption, encryption, RF_PHASE_INSTALL, "encryption/data",
                                       "Encrypt array data (LUKS2), %s", by[encryption->unlock]);
    step->lane = LANE_DATA;
    step->done = encryption->committed || rf_encryption_recorded(encryption, machine);
}

static void add_try(const struct rf_layout_encryption *encryption, const rf_machine *machine, rf_plan *plan)
{
    const bool tang = encryption->unlock == RF_UNLOCK_TANG;
    if ((!tang && encryption->unlock != RF_UNLOCK_TPM2) || machine->environment == RF_ENV_NODE ||
        encryption->committed || rf_encryption_recorded(encryption, machine))
        return;
    rf_plan_add(plan, &rf_step_try_keys, encryption, RF_PHASE_INSTALL, "encryption/try",
                "Test that %s can protect the key of array data", tang ? "the Tang server" : "this machine's TPM");
}

/* Nothing that a plan shows, because a machine's description does not tell it; but each run looks. Behind the guests, which start all the same. */
static void add_keys(const struct rf_layout_encryption *encryption, const rf_machine *machine, rf_plan *plan)
{
    if (encryption->unlock == RF_UNLOCK_NONE || machine->environment != RF_ENV_NODE)
        return;
    struct rf_step *step = rf_plan_add(plan, &rf_step_keys, encryption, RF_PHASE_NODE, "encryption/keys",
                                       "Verify the encryption keys of array data");
    step->lane = LANE_KEYS;
    step->independent = true;
    step->done = true;
}

static void add_volume(const struct rf_layout_volume *volume, const rf_machine *machine, rf_plan *plan)
{
    struct rf_step *step = rf_plan_add(plan, &rf_step_volume, volume, RF_PHASE_INSTALL, "volume/images",
                                       "Create volume group %s on array data with volume %s (%d %% of the space)",
                                       volume->group, volume->name, (int)volume->percent);
    step->lane = LANE_DATA;
    step->done = volume->committed || rf_recorded_volume(machine, volume);
}

static void add_private(const rf_layout *layout, const rf_machine *machine, rf_plan *plan)
{
    const struct rf_layout_volume *volume = &layout->private;
    if (!rf_layout_filesystem(layout, volume->name))
        return;
    rf_autofree char *size = rf_size_text_binary(volume->size);
    struct rf_step *step =
        rf_plan_add(plan, &rf_step_volume, volume, RF_PHASE_INSTALL, "volume/private",
                    "Create volume %s/%s of %s for the node's keys and secrets", volume->group, volume->name, size);
    step->lane = LANE_DATA;
    step->done = rf_recorded_volume(machine, volume);
}

static void add_filesystem(const rf_layout *layout, size_t index, const rf_machine *machine, rf_plan *plan)
{
    const struct rf_layout_filesystem *filesystem = &layout->filesystems[index];
    rf_autofree char *id = rf_format("filesystem/%s", filesystem->id);
    struct rf_step *step = rf_plan_add(plan, &rf_step_filesystem, filesystem, RF_PHASE_INSTALL, id,
                                       "Create file system %s (%s)", filesystem->id, filesystem->type);
    if (strcmp(filesystem->device, layout->system.device) == 0)
        step->lane = LANE_SYSTEM;
    else if (!filesystem->disk)
        step->lane = LANE_DATA;
    else
        step->lane = LANE_ESP + (unsigned)index;
    step->done = filesystem->committed || filesystem_done(layout, filesystem, machine);
}

void rf_raid_steps(const rf_layout *layout, const rf_machine *machine, rf_plan *plan)
{
    add_try(&layout->encryption, machine, plan);
    rf_clear_steps(layout, plan);
    for (size_t i = 0; i < layout->disks_count; i++)
        add_partition(&layout->disks[i], machine, plan);
    add_array(layout, &layout->system, LANE_SYSTEM, machine, plan);
    add_array(layout, &layout->data, LANE_DATA, machine, plan);
    add_encryption(&layout->encryption, machine, plan);
    add_volume(&layout->images, machine, plan);
    add_private(layout, machine, plan);
    for (size_t i = 0; i < layout->filesystems_count; i++)
        add_filesystem(layout, i, machine, plan);
    rf_grow_steps(layout, machine, LANE_DATA, plan);
    add_keys(&layout->encryption, machine, plan);
}

/* The data's word counts: the system is mirrored on all members, so it has the same, unless a run was cut off between the two. */
const char *rf_raid_word(const rf_layout *layout, size_t index, const rf_machine *machine)
{
    const struct rf_array_view data = rf_array_view(&layout->data, machine);
    const struct rf_array_view system = rf_array_view(&layout->system, machine);
    const char *word = rf_array_word(&layout->data, &data, index);
    return word ? word : rf_array_word(&layout->system, &system, index);
}

bool rf_raid_takes_disks(const struct rf_layout_array *array, const rf_machine *machine)
{
    const struct rf_array_view view = rf_array_view(array, machine);
    for (size_t i = 0; i < array->members_count && i < RF_MEMBERS_MAX; i++)
        if (view.blank[i] && array->committed[i])
            return false;
    return view.ours && view.committed && !rf_array_is_done(array, &view);
}

bool rf_raid_mends(const struct rf_layout_array *array, const rf_machine *machine)
{
    const struct rf_array_view view = rf_array_view(array, machine);
    return rf_array_mends(array, &view);
}
