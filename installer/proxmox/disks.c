/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The answer's table "disk-setup". Proxmox VE has no mdadm, so each RAID level becomes its ZFS counterpart. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/proxmox/answer.h"
#include "installer/proxmox/filter.h"
#include "profiles/schema/patterns_proxmox.h"
#include "raid/disk/consent.h"
#include "raid/disk/fit.h"
#include "raid/disk/foreign.h"

static const char *const zfs_levels[] = {
    [RF_LEVEL_SINGLE] = "raid0",  [RF_LEVEL_RAID1] = "raid1",   [RF_LEVEL_RAID10] = "raid10",
    [RF_LEVEL_RAID5] = "raidz-1", [RF_LEVEL_RAID6] = "raidz-2",
};

void rf_answer_check_disks(const rf_profile *profile, rf_problems *problems)
{
    if (profile->storage.encryption.unlock != RF_UNLOCK_NONE)
        rf_profile_problem_key(profile, problems, "storage.encryption",
                               "the installer of Proxmox VE cannot encrypt disks; remove the key to install without");
    if (profile->storage.spares)
        rf_profile_problem(profile, problems, "storage.disks.spares",
                           "the installer of Proxmox VE cannot add spares; add them later with `zpool add`");
    if (profile->storage.missing)
        rf_profile_problem(profile, problems, "storage.missing",
                           "the installer of Proxmox VE cannot create a degraded pool; connect all disks");
    if (profile->storage.level == RF_LEVEL_RAID10 && profile->storage.count % 2)
        rf_profile_problem(profile, problems, "storage.disks.count",
                           "striped ZFS mirrors require an even number of disks");
    if (profile->proxmox.filesystem != RF_PROXMOX_ZFS && profile->storage.level != RF_LEVEL_SINGLE)
        rf_profile_problem(profile, problems, "proxmox.filesystem",
                           "Proxmox VE installs %s on a single disk only; use zfs",
                           rf_proxmox_filesystems[profile->proxmox.filesystem].name);
}

/* The installer allows 10 % between a disk and the one that it happens to list first. */
static void check_sizes(const struct rf_match *match, rf_problems *problems)
{
    uint64_t smallest = UINT64_MAX, largest = 0;
    for (size_t i = 0; i < match->chosen_count; i++) {
        smallest = match->chosen[i]->size < smallest ? match->chosen[i]->size : smallest;
        largest = match->chosen[i]->size > largest ? match->chosen[i]->size : largest;
    }
    if (largest - smallest <= smallest / 10)
        return;
    rf_autofree char *from = rf_size_text(smallest), *to = rf_size_text(largest);
    rf_problem(problems, "storage.disks",
               "the disks range from %s to %s, but Proxmox VE requires sizes within 10 %% of each other", from, to);
}

static json_t *disk_table(const rf_profile *profile, json_t *filter)
{
    json_t *table = json_pack("{s:s}", "filesystem", rf_proxmox_filesystems[profile->proxmox.filesystem].name);
    if (profile->proxmox.filesystem == RF_PROXMOX_ZFS)
        json_object_set_new(table, "zfs", json_pack("{s:s}", "raid", zfs_levels[profile->storage.level]));
    /* With "all", the installer would also select every disk that lacks the property. */
    json_object_set_new(table, "filter-match", json_string("any"));
    json_object_set(table, "filter", filter);
    return table;
}

void rf_answer_disks(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                     rf_problems *problems)
{
    /* The checks exempt the disks of the profile's own node, which Richtfest would keep but Proxmox VE would wipe.
     * No node can have this id, so all data counts as foreign. */
    rf_profile stranger = *profile;
    stranger.node.id = (char *)"Proxmox VE";
    rf_automatch struct rf_match match = {0};
    rf_match_disks(&stranger, machine, &match, problems);
    rf_fit_check(&stranger, machine, &match, problems);
    rf_foreign_check(&stranger, machine, &match, problems);
    rf_consent_check(&stranger, machine, &match, NULL, problems);
    if (!match.chosen_count)
        return;
    check_sizes(&match, problems);
    rf_autojson json_t *filter = rf_serial_filter(&match, problems);
    if (!filter)
        return;
    json_object_set_new(answer->tables, "disk-setup", disk_table(profile, filter));
    for (size_t i = 0; i < match.chosen_count; i++)
        json_array_append_new(answer->disks,
                              json_pack("{s:s,s:s,s:I}", "name", match.chosen[i]->name, "serial",
                                        match.chosen[i]->serial, "size", (json_int_t)match.chosen[i]->size));
    rf_answer_use(answer, "storage.disks");
    rf_answer_use(answer, "storage.level");
    rf_answer_use(answer, "storage.foreign");
}
