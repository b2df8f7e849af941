/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/fallen.h"

#include "base/core/memory.h"
#include "installer/status/disks.h"
#include "raid/disk/arrays.h"
#include "raid/disk/match.h"
#include "raid/inventory/inventory.h"
#include "raid/inventory/superblock.h"

#include <string.h>

#define DEVICE "dev-" /* md/dev-sda4 (the kernel's Documentation/admin-guide/md.rst) */

static const struct rf_disk *disk_of(const rf_machine *machine, const char *partition)
{
    for (size_t i = 0; i < machine->disks_count; i++)
        if (rf_disk_has(machine->disks[i].name, partition))
            return &machine->disks[i];
    return NULL;
}

static void add_member(char **text, const char *array, const char *partition, bool faulty, const rf_machine *machine)
{
    const struct rf_disk *disk = disk_of(machine, partition);
    rf_autofree char *label = disk ? rf_disk_label(disk) : NULL;
    rf_append(text, "%sarray %s %s %s%s%s%s, %s; replace that disk", *text ? "\n" : "", array,
              faulty ? "continues without" : "has an incomplete copy on", partition, label ? " (" : "",
              label ? label : "", label ? ")" : "",
              faulty ? "which failed during a write" : "which has unwritable blocks");
}

static void add_array(char **text, const char *sysroot, const char *array, const rf_machine *machine)
{
    rf_autofree char *name = rf_array_given_name(sysroot, array);
    rf_autonames char **entries = rf_sys_names(sysroot, "/sys/block/%s/md", array);
    for (char **entry = entries; entry && *entry; entry++) {
        if (!rf_starts_with(*entry, DEVICE))
            continue;
        rf_autofree char *state = rf_sys_text(sysroot, "/sys/block/%s/md/%s/state", array, *entry);
        const char *partition = *entry + strlen(DEVICE);
        const bool faulty = state && strstr(state, "faulty");
        if (faulty || rf_array_is_patchy(sysroot, array, partition))
            add_member(text, name, partition, faulty, machine);
    }
}

char *rf_fallen_text(const char *sysroot, const rf_machine *machine)
{
    char *text = NULL;
    rf_autonames char **names = rf_sys_names(sysroot, "/sys/block");
    for (char **name = names; name && *name; name++)
        if (strncmp(*name, "md", 2) == 0)
            add_array(&text, sysroot, *name, machine);
    return text;
}

/* The devices of the members that are there, NULL-terminated, and "sda4, sdb4". */
struct members {
    char **devices;
    size_t count;
    char *text;
};

static void members_clear(struct members *self)
{
    rf_names_free(self->devices);
    free(self->text);
}

static void take(struct members *self, const char *sysroot, const char *name)
{
    *(char **)rf_array_add(&self->devices, &self->count, sizeof(*self->devices)) =
        rf_format("%s/dev/%s", sysroot, name);
    *(char **)rf_array_add(&self->devices, &self->count, sizeof(*self->devices)) = NULL;
    self->count--;
    rf_append(&self->text, "%s%s", self->text ? ", " : "", name);
}

static void take_held(struct members *self, const char *sysroot, const char *array)
{
    rf_autonames char **entries = rf_sys_names(sysroot, "/sys/block/%s/md", array);
    for (char **entry = entries; entry && *entry; entry++)
        if (rf_starts_with(*entry, DEVICE))
            take(self, sysroot, *entry + strlen(DEVICE));
}

/* mdadm takes no member into the array that says another number of members than the first. */
static void take_refused(struct members *self, const char *sysroot)
{
    const size_t held = self->count;
    rf_autonames char **names = held ? rf_sys_names(sysroot, "/sys/class/block") : NULL;
    for (char **name = names; name && *name; name++) {
        rf_autofree char *partition = rf_sys_text(sysroot, "/sys/class/block/%s/partition", *name),
                         *device = rf_format("%s/dev/%s", sysroot, *name);
        bool known = !partition;
        for (size_t i = 0; i < held; i++)
            known |= strcmp(self->devices[i], device) == 0;
        if (!known && rf_superblock_same(self->devices[0], device))
            take(self, sysroot, *name);
    }
}

static char *apart_text(const char *there)
{
    return rf_format("its available members (%s) disagree on the member count after a power failure during a reshape. "
                     "No data is lost; leave all disks connected. Run `richtfest apply --node` to reassemble the "
                     "array, then `systemctl restart richtfest-apply` to start the guests",
                     there);
}

/* `which`: mdadm's words for the members to start it from. */
static char *unclean_text(const char *array, const char *there, const char *which)
{
    return rf_format("enough members are available (%s), but power failed during a write while it was degraded, so the "
                     "latest writes may be corrupt. Start it with `mdadm --stop /dev/%s` and `mdadm --assemble %s "
                     "--force`, and check its file system before guests use it (`xfs_repair -n`)",
                     there, array, which);
}

/* Where one is there from before the array grew, mdadm has to be told the others, or it takes none. NULL: there is none, or the power went while the array grew. Only
 * `data` has a parity (profiles/schema/level.c), so only that can be unclean. */
static char *without_old(const struct members *members, const enum rf_md_side *sides, const char *sysroot)
{
    char *which = rf_strdup("/dev/md/data");
    bool old = false, cut = false;
    for (size_t i = 0; i < members->count; i++) {
        old |= sides[i] == RF_MD_OLD;
        cut |= sides[i] == RF_MD_CUT_OFF;
        if (sides[i] == RF_MD_NEWEST)
            rf_append(&which, " %s", members->devices[i] + strlen(sysroot));
    }
    if (old && !cut)
        return which;
    free(which);
    return NULL;
}

/* Behind "array data does not run: ". */
static char *reason_of(const char *sysroot, const char *array)
{
    RF_CLEANUP(members_clear) struct members members = {0};
    take_held(&members, sysroot, array);
    const bool unclean = members.count && rf_superblock_unclean(members.devices);
    take_refused(&members, sysroot);
    const char *there = members.text ? members.text : "none";
    rf_autofree enum rf_md_side *sides = rf_alloc((members.count + 1) * sizeof(*sides));
    if (members.count && rf_superblock_split(members.devices, sides) != RF_MD_ONE) {
        rf_autofree char *newest = without_old(&members, sides, sysroot);
        return newest && rf_superblock_unclean(members.devices) ? unclean_text(array, there, newest)
                                                                : apart_text(there);
    }
    return unclean ? unclean_text(array, there, "--scan")
                   : rf_format("too few members are available (%s); its data is inaccessible", there);
}

char *rf_stopped_text(const char *sysroot)
{
    char *text = NULL;
    rf_autonames char **names = rf_sys_names(sysroot, "/sys/block");
    for (char **name = names; name && *name; name++) {
        rf_autofree char *state = rf_sys_text(sysroot, "/sys/block/%s/md/array_state", *name);
        if (!state || (strcmp(state, "inactive") != 0 && strcmp(state, "broken") != 0))
            continue;
        rf_autofree char *given = rf_array_given_name(sysroot, *name), *reason = reason_of(sysroot, *name);
        rf_append(&text, "%sarray %s is not running: %s", text ? "\n" : "", given, reason);
    }
    return text;
}
