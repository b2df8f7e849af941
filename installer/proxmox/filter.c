/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/proxmox/filter.h"

#include "base/core/memory.h"

#include <fnmatch.h>
#include <string.h>

/* Characters that udev leaves alone and globs take literally. The hyphen is literal only at the end of a class. */
static const char plain[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz._-";

/* The properties in which udev's 60-persistent-storage.rules puts the serial number. An ATA disk behind a SAS or SCSI
 * controller has it in the first one, a SCSI disk in the second. */
static const struct {
    const char *transport, *property;
} properties[] = {
    {"sata", "ID_SERIAL_SHORT"}, {"nvme", "ID_SERIAL_SHORT"}, {"virtio", "ID_SERIAL"},    {"sas", "ID_SERIAL_SHORT"},
    {"sas", "ID_SCSI_SERIAL"},   {"scsi", "ID_SERIAL_SHORT"}, {"scsi", "ID_SCSI_SERIAL"},
};

/* Returns false if the transport is unknown. */
static bool add_properties(json_t *filter, const struct rf_disk *disk, const char *pattern)
{
    bool known = false;
    for (size_t i = 0; disk->transport && i < RF_COUNT(properties); i++)
        if (strcmp(properties[i].transport, disk->transport) == 0) {
            json_object_set_new(filter, properties[i].property, json_string(pattern));
            known = true;
        }
    return known;
}

static const char *serial_defect(const struct rf_match *match, const struct rf_disk *disk)
{
    if (!disk->serial || !*disk->serial)
        return "it has no serial number";
    if (disk->serial[strspn(disk->serial, plain)])
        return "its serial number has characters other than letters, digits, '.', '_' and '-'";
    for (size_t i = 0; i < match->machine->disks_count; i++) {
        const struct rf_disk *other = &match->machine->disks[i];
        if (other != disk && other->serial && strcmp(other->serial, disk->serial) == 0)
            return "another disk has the same serial number";
    }
    return NULL;
}

static void append_position(char **pattern, const struct rf_match *match, size_t position)
{
    char seen[sizeof(plain)] = "";
    size_t count = 0;
    for (const char *c = plain; *c; c++)
        for (size_t i = 0; i < match->chosen_count && !strchr(seen, *c); i++)
            if (match->chosen[i]->serial[position] == *c)
                seen[count++] = *c;
    rf_append(pattern, count > 1 ? "[%s]" : "%s", seen);
}

static char *merged_pattern(const struct rf_match *match)
{
    size_t shortest = SIZE_MAX, longest = 0;
    for (size_t i = 0; i < match->chosen_count; i++) {
        const size_t length = strlen(match->chosen[i]->serial);
        shortest = length < shortest ? length : shortest;
        longest = length > longest ? length : longest;
    }
    char *pattern = NULL;
    for (size_t position = 0; position < shortest; position++)
        append_position(&pattern, match, position);
    if (longest > shortest)
        rf_append(&pattern, "*");
    return pattern;
}

/* Also tries the value as udev would clean it: one underscore for a run of blanks or for any other odd character. */
static bool matches(const char *pattern, const char *value)
{
    rf_autofree char *cleaned = rf_strdup("");
    for (const char *c = value; *c; c++)
        if (*c != ' ' || c[1] != ' ')
            rf_append(&cleaned, "%c", strchr(plain, *c) ? *c : '_');
    return fnmatch(pattern, value, 0) == 0 || fnmatch(pattern, cleaned, 0) == 0;
}

/* Depending on the bus, udev fills the same properties with the WWN or with model and serial number. */
static bool might_select(const char *pattern, const struct rf_disk *disk)
{
    const char *serial = disk->serial ? disk->serial : "", *wwn = disk->wwn ? disk->wwn : "";
    const char *digits = strncmp(wwn, "0x", 2) == 0 ? wwn + 2 : wwn;
    rf_autofree char *naa = rf_format("%s%s", *digits ? "3" : "", digits);
    rf_autofree char *labelled = rf_format("%s_%s", disk->model ? disk->model : "", serial);
    return matches(pattern, serial) || matches(pattern, digits) || matches(pattern, naa) || matches(pattern, labelled);
}

static bool is_chosen(const struct rf_match *match, const struct rf_disk *disk)
{
    for (size_t i = 0; i < match->chosen_count; i++)
        if (match->chosen[i] == disk)
            return true;
    return false;
}

static void refuse_disk(rf_problems *problems, const struct rf_disk *disk, const char *reason)
{
    rf_problem(problems, "storage.disks",
               "an answer file cannot select disk %s safely: %s; install Proxmox VE manually", disk->name, reason);
}

json_t *rf_serial_filter(const struct rf_match *match, rf_problems *problems)
{
    const size_t before = problems->count;
    for (size_t i = 0; i < match->chosen_count; i++) {
        const char *defect = serial_defect(match, match->chosen[i]);
        if (defect)
            refuse_disk(problems, match->chosen[i], defect);
    }
    if (problems->count > before)
        return NULL;
    rf_autofree char *pattern = merged_pattern(match);
    rf_autojson json_t *filter = json_object();
    for (size_t i = 0; i < match->machine->disks_count; i++) {
        const struct rf_disk *disk = &match->machine->disks[i];
        if (is_chosen(match, disk) && !add_properties(filter, disk, pattern))
            refuse_disk(problems, disk, "it is not a SATA, SAS, SCSI, NVMe or virtio disk");
        if (!is_chosen(match, disk) && might_select(pattern, disk))
            rf_problem(problems, "storage.disks",
                       "the filter %s for the selected disks could also match disk %s, which would be wiped; "
                       "disconnect that disk until Proxmox VE is installed, and record a new inventory",
                       pattern, disk->name);
    }
    return problems->count > before ? NULL : RF_STEAL(filter);
}
