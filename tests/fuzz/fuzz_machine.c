/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A machine description, and the disk layout that `richtfest plan --machine` derives from it. */
#include "raid/plan.h"
#include "tests/fuzz/fuzz.h"

static void plan_disks(const rf_machine *machine)
{
    static rf_profile *profile;
    rf_autoproblems rf_problems problems = {0};
    rf_autoerror rf_error *error = NULL;
    rf_layout *layout = NULL;
    if (!profile)
        REQUIRE(rf_profile_load("profiles/musterkunde.yaml", &profile, &problems, NULL) == 0 && profile);
    const int result = rf_raid_plan(profile, machine, &layout, &problems, &error);
    REQUIRE(layout || problems.count || result < 0);
    rf_layout_free(layout);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autotemporary char *path = fuzz_file(0, 0, data, size);
    rf_automachine rf_machine *machine = NULL, *again = NULL;
    rf_error *error = NULL;
    if (!fuzz_accepted(rf_machine_load(path, &machine, &error), &error))
        return 0;
    rf_autojson json_t *written = rf_machine_to_json(machine);
    REQUIRE(rf_machine_from_json(written, &again, NULL) == 0);
    rf_autojson json_t *rewritten = rf_machine_to_json(again);
    REQUIRE(json_equal(written, rewritten));
    plan_disks(machine);
    return 0;
}
