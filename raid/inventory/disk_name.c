/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/inventory/disk_name.h"

#include "base/core/memory.h"
#include "profiles/schema/patterns.h"
#include "profiles/values/storage_names.h"

#include <string.h>

static bool differ(const char *left, const char *right)
{
    return left && right && strcmp(left, right) != 0;
}

/* What was not known when the machine was recorded (udev may have been late) is not compared. */
static bool fits(const char *wanted, const char *has)
{
    return !wanted || rf_same(wanted, has);
}

bool rf_disk_answers_to(const struct rf_disk *wanted, enum rf_disk_qualifier qualifier, const struct rf_disk *disk)
{
    const bool needs_path = qualifier == RF_QUALIFIER_PATH || (!wanted->serial && !wanted->wwn);
    return fits(wanted->serial, disk->serial) && fits(wanted->wwn, disk->wwn) &&
           (!needs_path || rf_same(wanted->by_path, disk->by_path));
}

enum rf_disk_qualifier rf_disk_qualifier(const rf_machine *machine, const struct rf_disk *disk)
{
    enum rf_disk_qualifier qualifier = RF_QUALIFIER_NONE;
    for (size_t i = 0; machine && i < machine->disks_count; i++) {
        const struct rf_disk *other = &machine->disks[i];
        if (other == disk)
            continue;
        if (disk->by_path && rf_disk_answers_to(disk, RF_QUALIFIER_NONE, other))
            return RF_QUALIFIER_PATH;
        if (disk->wwn && rf_same(disk->serial, other->serial))
            qualifier = RF_QUALIFIER_WWN;
    }
    return qualifier;
}

/* Unprogrammed firmware reports all zeros or all ones, in some cases after a valid NAA type digit. */
static bool is_placeholder(const char *wwn)
{
    const char *prefix_end = strpbrk(wwn, "x."); /* "0x", "eui.", "uuid." */
    const char *digits = prefix_end ? prefix_end + 1 : wwn;
    return !digits[strspn(digits, "0-")] || !digits[strspn(digits, "fF-")] || rf_same(digits, "5000000000000000");
}

static bool supports_multipath(const struct rf_disk *disk)
{
    return rf_same(disk->transport, "fc") || rf_same(disk->transport, "iscsi") || rf_same(disk->transport, "sas");
}

/* On a multipath transport the WWN alone decides: an array may report the serial number of the controller in use. */
static bool look_like_one_disk(const struct rf_disk *left, const struct rf_disk *right)
{
    const bool multipath = supports_multipath(left) || supports_multipath(right);
    if (rf_same(left->wwn, right->wwn) && !is_placeholder(left->wwn))
        return multipath || !differ(left->serial, right->serial);
    return multipath && rf_same(left->serial, right->serial) && !differ(left->wwn, right->wwn);
}

bool rf_disk_conflicts(const rf_machine *machine, const struct rf_disk *disk, const struct rf_disk *other)
{
    return other != disk &&
           (look_like_one_disk(disk, other) || rf_disk_answers_to(disk, rf_disk_qualifier(machine, disk), other));
}

bool rf_disk_has_lookalike(const rf_machine *machine, const struct rf_disk *disk)
{
    for (size_t i = 0; machine && i < machine->disks_count; i++) {
        const struct rf_disk *other = &machine->disks[i];
        if (other == disk || differ(disk->wwn, other->wwn))
            continue;
        if (rf_same(disk->wwn, other->wwn) || !differ(disk->serial, other->serial))
            return true;
    }
    return false;
}

static bool is_shared(const rf_machine *machine, const struct rf_disk *disk, const char *name)
{
    for (size_t i = 0; machine && i < machine->disks_count; i++) {
        const struct rf_disk *other = &machine->disks[i];
        if (other != disk &&
            (rf_same(name, other->serial) || rf_wwn_equal(name, other->wwn) || rf_same(name, other->by_path)))
            return true;
    }
    return false;
}

const char *rf_disk_unique_name(const rf_machine *machine, const struct rf_disk *disk)
{
    const char *const names[] = {disk->serial, disk->wwn, disk->by_path};
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        if (!names[i] || is_shared(machine, disk, names[i]))
            continue;
        rf_autofree char *rejection = rf_pattern_check(&rf_pattern_disk, names[i]);
        if (!rejection)
            return names[i];
    }
    return NULL;
}

char *rf_disk_label(const struct rf_disk *disk)
{
    if (disk->serial)
        return rf_format("serial %s", disk->serial);
    if (disk->wwn)
        return rf_format("wwn %s", disk->wwn);
    return disk->by_path ? rf_format("path %s", disk->by_path) : rf_strdup("no identity");
}

char *rf_disk_label_qualified(const struct rf_disk *disk, enum rf_disk_qualifier qualifier)
{
    char *label = rf_disk_label(disk);
    if (qualifier == RF_QUALIFIER_WWN)
        rf_append(&label, ", wwn %s", disk->wwn);
    if (qualifier == RF_QUALIFIER_PATH && (disk->serial || disk->wwn))
        rf_append(&label, ", path %s", disk->by_path);
    return label;
}

char *rf_disk_label_in(const rf_machine *machine, const struct rf_disk *disk)
{
    return rf_disk_label_qualified(disk, rf_disk_qualifier(machine, disk));
}

bool rf_disks_share_a_drive(const struct rf_disk *one, const struct rf_disk *other)
{
    return rf_same(one->transport, "nvme") && rf_same(other->transport, "nvme") && rf_same(one->serial, other->serial);
}
