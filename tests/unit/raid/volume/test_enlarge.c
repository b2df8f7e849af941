/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the plan grows into enlarged disks, and when it must not. */
#include "raid/plan.h"
#include "tests/unit/raid/raid.h"

#define UPPER "grow/array grow/group grow/volume grow/filesystem "

/* The pending steps whose id begins with "grow/". */
static void assert_growth(const rf_profile *profile, const rf_machine *machine, const char *expected)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *layout = NULL;
    assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
    assert_non_null(layout);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_raid_steps(layout, machine, plan);
    rf_autofree char *ids = rf_strdup("");
    for (size_t i = 0; i < plan->count; i++)
        if (!plan->steps[i].done && strncmp(plan->steps[i].id, "grow/", 5) == 0)
            rf_append(&ids, "%s ", plan->steps[i].id);
    assert_string_equal(ids, expected);
}

#define GROWN_NODE                                                                                                     \
    (void)state;                                                                                                       \
    rf_automachine rf_machine *machine = recorded_machine("node-disks-grown");                                         \
    rf_autoprofile rf_profile *profile = profile_for("node-disks-grown")

static void an_interrupted_growth_continues(void **state)
{
    GROWN_NODE;
    profile->storage.match.size.max = 5 * TB; /* the disks have outgrown it */
    assert_growth(profile, machine, "grow/partition-1 grow/partition-2 " UPPER);
    for (size_t i = 0; i < 2; i++) {
        struct rf_partition *data = &machine->disks[i].partitions[RF_PART_DATA];
        data->signatures[0].size = data->size - 64 * RF_MIB;
        data->size = machine->disks[i].size / RF_MIB * RF_MIB - RF_LAYOUT_TAIL - data->start;
        assert_growth(profile, machine, i ? UPPER : "grow/partition-2 " UPPER);
    }
}

static void the_smallest_disk_decides(void **state)
{
    GROWN_NODE;
    machine->disks[1].size = machine->disks[1].size / 2 + RF_GIB - RF_MIB;
    assert_growth(profile, machine, "");
    machine->disks[1].size += RF_MIB;
    assert_growth(profile, machine, "grow/partition-1 grow/partition-2 " UPPER);
}

static void an_administrators_partition_is_left_alone(void **state)
{
    GROWN_NODE;
    struct rf_disk *disk = &machine->disks[1];
    struct rf_partition *part = rf_array_add(&disk->partitions, &disk->partitions_count, sizeof(*part));
    *part = (struct rf_partition){.number = 5, .start = 5 * TB, .size = TB};
    assert_growth(profile, machine, "");
}

static void a_degraded_array_does_not_grow(void **state)
{
    GROWN_NODE;
    rf_disk_clear(&machine->disks[--machine->disks_count]);
    profile->storage.missing = 1;
    assert_growth(profile, machine, "");
}

/* udev does not start such an array, so the node's own run has to. */
static void members_with_different_sizes_are_merged(void **state)
{
    GROWN_NODE;
    rf_volumes_clear(machine);
    machine->disks[0].partitions[RF_PART_DATA].signatures[0].size = 2 * TB;
    machine->disks[1].partitions[RF_PART_DATA].signatures[0].size = 3 * TB;
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *layout = NULL;
    assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
    assert_true(rf_raid_mends(&layout->data, machine));
    assert_false(rf_raid_mends(&layout->system, machine));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_with_different_sizes_are_merged),
        cmocka_unit_test(an_interrupted_growth_continues),
        cmocka_unit_test(the_smallest_disk_decides),
        cmocka_unit_test(an_administrators_partition_is_left_alone),
        cmocka_unit_test(a_degraded_array_does_not_grow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
