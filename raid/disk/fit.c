/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/fit.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/disk/level.h"

#include <string.h>

enum { SECTOR_4KN = 4096 };

static void check_cores(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    if (machine->cores < profile->requires.cores)
        rf_problem(problems, "requires.cores", "this machine has %u; the profile requires %u", machine->cores,
                   profile->requires.cores);
}

static void check_memory(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    uint64_t asked = profile->requires.memory;
    bool exact = machine->memory_source && strcmp(machine->memory_source, "dmi") == 0;
    uint64_t least = exact ? asked : asked - asked / 100 * RF_FIT_MEMORY_PERCENT;
    if (machine->memory >= least)
        return;
    rf_autofree char *have = rf_size_text_versus(machine->memory, asked);
    rf_autofree char *want = rf_size_text_versus(asked, machine->memory);
    rf_problem(problems, "requires.memory", "this machine has %s; the profile requires %s", have, want);
}

static void check_kvm(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    if (profile->requires.kvm && !machine->kvm)
        rf_problem(problems, "requires.kvm", "this machine has no KVM: %s",
                   machine->kvm_reason ? machine->kvm_reason : "the reason is unknown");
}

uint64_t rf_fit_storage(const rf_profile *profile, const struct rf_match *match)
{
    uint64_t smallest = match->chosen_count ? match->chosen[0]->size : 0;
    for (size_t i = 1; i < match->chosen_count; i++)
        smallest = match->chosen[i]->size < smallest ? match->chosen[i]->size : smallest;
    return rf_level_row(profile->storage.level)->room(smallest, profile->storage.count);
}

static void check_storage(const rf_profile *profile, const struct rf_match *match, rf_problems *problems)
{
    uint64_t room = rf_fit_storage(profile, match);
    const uint64_t least = profile->requires.storage - rf_size_tolerance(profile->requires.storage);
    if (match->chosen_count == 0 || room >= least)
        return;
    rf_autofree char *have = rf_size_text_versus(room, profile->requires.storage);
    rf_autofree char *want = rf_size_text_versus(profile->requires.storage, room);
    rf_problem(problems, "requires.storage", "level %s on the matching disks provides %s; the profile requires %s",
               rf_level_name(profile->storage.level), have, want);
}

/* The profile's own rules say it too, with its place; this holds for whoever made a profile in another way. False: said. */
static bool check_level(const rf_profile *profile, rf_problems *problems)
{
    const struct rf_level_limits *limits = rf_level_limits(profile->storage.level);
    unsigned count = profile->storage.count;
    if (count >= limits->disks_min && count <= limits->disks_max)
        return true;
    bool few = count < limits->disks_min;
    unsigned bound = few ? limits->disks_min : limits->disks_max;
    rf_problem(problems, "storage.disks.count", "level %s %s %u disk%s; the profile specifies %u", limits->name,
               few ? "needs at least" : "supports at most", bound, bound == 1 ? "" : "s", count);
    return false;
}

/* GRUB's boot sector and core are found by sectors of 512 bytes (base/tools/bios_boot.h), and hardly any BIOS starts a disk with others. 512e is 512
 * here: the disk hides what it has. */
static void check_sectors(const rf_machine *machine, const struct rf_match *match, rf_problems *problems)
{
    const bool bios = machine->firmware && strcmp(machine->firmware, "bios") == 0;
    for (size_t i = 0; bios && i < match->chosen_count; i++) {
        const struct rf_disk *disk = match->chosen[i];
        if (disk->logical_sector != SECTOR_4KN)
            continue;
        rf_autofree char *label = rf_disk_label_in(machine, disk);
        rf_problem(problems, "storage.disks",
                   "disk %s (%s) has %u-byte sectors, which this machine's BIOS cannot boot from; switch the firmware "
                   "to UEFI, or select other disks",
                   disk->name, label, disk->logical_sector);
    }
}

void rf_fit_check(const rf_profile *profile, const rf_machine *machine, const struct rf_match *match,
                  rf_problems *problems)
{
    check_cores(profile, machine, problems);
    check_memory(profile, machine, problems);
    check_kvm(profile, machine, problems);
    check_sectors(machine, match, problems);
    if (check_level(profile, problems))
        check_storage(profile, match, problems);
}
