/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/disks.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/disk/bootable.h"
#include "raid/disk/match.h"
#include "raid/disk/present.h"
#include "raid/inventory/inventory.h"
#include "raid/plan.h"
#include "raid/volume/enlarge.h"

#include <string.h>

rf_machine *rf_disks_of_node(void)
{
    rf_machine *machine = rf_alloc(sizeof(*machine));
    machine->environment = RF_ENV_NODE;
    rf_inventory_disks("", machine);
    rf_inventory_volumes("", machine);
    return machine;
}

static const struct rf_disk *find_member(const char *node_id, const rf_machine *machine, unsigned member)
{
    for (size_t i = 0; i < machine->disks_count; i++)
        if (rf_disk_member(node_id, &machine->disks[i]) == member)
            return &machine->disks[i];
    return NULL;
}

bool rf_disk_has(const char *disk, const char *partition)
{
    const size_t length = strlen(disk);
    if (!length || strncmp(partition, disk, length) != 0)
        return false;
    const char *rest = partition + length;
    if (strchr("0123456789", disk[length - 1]) && *rest++ != 'p')
        return false;
    return *rest && rest[strspn(rest, "0123456789")] == '\0';
}

/* Is a part of it in that list ("spares", "onto", "failed") of that array? */
static bool is_listed_in(const struct rf_disk *disk, const json_t *array, const char *list)
{
    const json_t *names = json_object_get(array, list);
    for (size_t i = 0; disk && i < json_array_size(names); i++)
        if (rf_disk_has(disk->name, json_string_value(json_array_get(names, i))))
            return true;
    return false;
}

/* What a disk boots is the system array. */
static bool is_listed(const struct rf_disk *disk, const json_t *arrays, const char *list)
{
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        const json_t *array = json_array_get(arrays, i);
        if (rf_json_is(array, "name", "system") && is_listed_in(disk, array, list))
            return true;
    }
    return false;
}

/* Whichever part of it failed: the whole disk is what a person replaces. */
static bool has_failed(const struct rf_disk *disk, const json_t *arrays)
{
    for (size_t i = 0; i < json_array_size(arrays); i++)
        if (is_listed_in(disk, json_array_get(arrays, i), "failed"))
            return true;
    return false;
}

/* Does the node run without it, although it has been a member? Then the system on it is an old one. */
static bool is_out(const rf_profile *profile, const rf_machine *machine, unsigned member)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *layout = rf_layout_present(profile, machine, &problems);
    for (size_t i = 0; layout && i < layout->disks_count; i++) {
        const char *word = layout->disks[i].member == member ? rf_raid_word(layout, i, machine) : NULL;
        if (word && strcmp(word, "readd") == 0)
            return true;
    }
    return false;
}

static char *lack_of(const rf_profile *profile, const rf_machine *machine, unsigned member, const struct rf_disk *disk,
                     const json_t *arrays)
{
    if (!disk)
        return rf_strdup("the disk is missing or its partition table is unreadable");
    if (has_failed(disk, arrays))
        return rf_strdup("the disk is marked faulty; replace it");
    char *lack = rf_disk_boot_lack(profile->node.id, disk);
    if (lack)
        return lack;
    if (is_out(profile, machine, member))
        return rf_strdup("the disk dropped out of the array, and its copy of the system is stale");
    if (is_listed(disk, arrays, "masked"))
        return rf_strdup("rebuilt, but still hidden from GRUB: run `richtfest verify-boot --repair`");
    if (is_listed(disk, arrays, "patchy"))
        return rf_strdup(
            "its member of array system has unwritable blocks, so GRUB would read stale data; replace the disk");
    return is_listed(disk, arrays, "onto") ? rf_strdup("its member of array system is still rebuilding") : NULL;
}

/* {ARRAY: "active", "rebuilding", "spare", "faulty" or "absent"} */
static json_t *roles_json(const struct rf_disk *disk, const json_t *arrays)
{
    static const struct {
        const char *list, *role;
    } rows[] = {{"failed", "faulty"}, {"onto", "rebuilding"}, {"spares", "spare"}, {"in_sync", "active"}};
    json_t *roles = json_object();
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        const json_t *array = json_array_get(arrays, i);
        size_t row = 0;
        while (row < RF_COUNT(rows) && !is_listed_in(disk, array, rows[row].list))
            row++;
        json_object_set_new(roles, rf_json_string(array, "name"),
                            json_string(row < RF_COUNT(rows) ? rows[row].role : "absent"));
    }
    return roles;
}

static json_t *disk_json(const rf_profile *profile, const rf_machine *machine, unsigned member,
                         const struct rf_disk *disk, const json_t *arrays)
{
    rf_autofree char *label = disk ? rf_disk_label_in(machine, disk) : NULL;
    rf_autofree char *why = lack_of(profile, machine, member, disk, arrays);
    bool lacks = why != NULL;
    if (!why && is_listed(disk, arrays, "spares"))
        why = rf_strdup("it is a spare, and becomes bootable when it replaces a member");
    return json_pack("{s:I,s:s?,s:s?,s:b,s:s?,s:b,s:I,s:o}", "member", (json_int_t)member, "name",
                     disk ? disk->name : NULL, "identity", label, "boots", why == NULL, "why", why, "well", !lacks,
                     "size", (json_int_t)(disk ? disk->size : 0), "roles", roles_json(disk, arrays));
}

static const char *unused_advice(const rf_profile *profile, const rf_layout *layout, const rf_machine *machine)
{
    if (layout->disks_count != rf_profile_disks(profile))
        return "array data grows only when the node has exactly the disks of its profile";
    const char *obstacle = rf_enlarge_obstacle(layout, machine);
    return obstacle ? obstacle : "`richtfest apply --node` grows array data once it is in sync";
}

static void add_unused(const rf_profile *profile, const rf_machine *machine, json_t *list)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *layout = rf_layout_present(profile, machine, &problems);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *disk = json_array_get(list, i);
        uint64_t unused = 0;
        for (size_t j = 0; layout && j < layout->disks_count; j++)
            if (layout->disks[j].member == rf_json_integer(disk, "member", 0))
                unused = rf_enlarge_unused(layout, &layout->disks[j], machine);
        json_object_set_new(disk, "unused", json_integer((json_int_t)unused));
        json_object_set_new(disk, "unused_advice",
                            unused ? json_string(unused_advice(profile, layout, machine)) : json_null());
    }
}

json_t *rf_disks_json(const rf_profile *profile, const rf_machine *machine, const json_t *arrays)
{
    json_t *list = json_array();
    for (unsigned member = 1; member <= RF_MEMBERS_MAX; member++) {
        const struct rf_disk *disk = find_member(profile->node.id, machine, member);
        if (disk || member <= rf_profile_disks(profile))
            json_array_append_new(list, disk_json(profile, machine, member, disk, arrays));
    }
    add_unused(profile, machine, list);
    return list;
}

bool rf_disks_boot(const json_t *disks)
{
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (!rf_json_true(json_array_get(disks, i), "well"))
            return false;
    return true;
}

static const char *or_dash(const char *text)
{
    return text ? text : "-";
}

static void append_unused(char **text, const json_t *disk)
{
    const char *advice = rf_json_string(disk, "unused_advice");
    if (!advice)
        return;
    rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(disk, "unused", 0));
    rf_append(text, "Notice: disk %lld (%s) has %s of unused space: %s\n",
              (long long)rf_json_integer(disk, "member", 0), or_dash(rf_json_string(disk, "name")), size, advice);
}

static int identity_width(const json_t *disks)
{
    size_t width = 28;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const size_t length = strlen(or_dash(rf_json_string(json_array_get(disks, i), "identity")));
        width = length > width ? length : width;
    }
    return (int)width;
}

char *rf_disks_text(const json_t *disks)
{
    const int width = identity_width(disks);
    char *text = rf_format("%-5s %-10s %-*s %s\n", "DISK", "NAME", width, "IDENTITY", "BOOTS ALONE");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        const char *why = rf_json_string(disk, "why");
        rf_append(&text, "%-5lld %-10s %-*s %s%s\n", (long long)rf_json_integer(disk, "member", 0),
                  or_dash(rf_json_string(disk, "name")), width, or_dash(rf_json_string(disk, "identity")),
                  why ? "no: " : "yes", why ? why : "");
    }
    for (size_t i = 0; i < json_array_size(disks); i++)
        append_unused(&text, json_array_get(disks, i));
    return text;
}
