/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/conditions.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "profiles/values/storage_names.h"
#include "raid/disk/layout.h"
#include "raid/inventory/inventory.h"

#include <string.h>
#include <sys/param.h>

enum { SCSI_MODEL_LENGTH = 16 };

/* Each check returns why the disk does not match, or NULL. */

static char *check_identity(const rf_profile *profile, const struct rf_disk *disk)
{
    (void)profile;
    return disk->serial || disk->wwn || disk->by_path
               ? NULL
               : rf_strdup("has no serial number, WWN or bus path to identify it");
}

/* A consent that was given to create a pool must not wipe it later. */
static char *check_pool(const rf_profile *profile, const struct rf_disk *disk)
{
    const char *pool = rf_disk_pool_name(profile->node.id, disk);
    return pool ? rf_format("belongs to pool %s", pool) : NULL;
}

static char *check_use(const rf_profile *profile, const struct rf_disk *disk)
{
    if (!disk->in_use || rf_starts_with(disk->in_use, RF_USE_HOLDER))
        return NULL;
    bool never = rf_starts_with(disk->in_use, RF_USE_UNREADABLE) || rf_starts_with(disk->in_use, RF_USE_MEDIUM);
    if (!never && rf_disk_member(profile->node.id, disk))
        return NULL;
    return never ? rf_strdup(disk->in_use) : rf_format("in use: %s", disk->in_use);
}

static char *check_writable(const rf_profile *profile, const struct rf_disk *disk)
{
    if (disk->read_only)
        return rf_strdup("read-only");
    const char *asked = profile->storage.match.transport;
    bool usb = asked && strcmp(asked, "usb") == 0;
    return disk->removable && !usb ? rf_strdup("removable") : NULL;
}

static uint64_t slack(uint64_t bound, uint64_t rounding)
{
    return MIN(bound, MAX(rf_size_tolerance(bound), rounding));
}

/* A plain size ("4 TB") is parsed into a band that includes the 1 % already. */
static struct rf_size_band with_tolerance(struct rf_size_band band)
{
    const uint64_t half = (band.max - band.min) / 2;
    if (band.min && band.max && half == rf_size_tolerance(band.min + half))
        band.max = band.min += half;
    band.min -= slack(band.min, band.min_rounding);
    band.max += slack(band.max, band.max_rounding);
    return band;
}

/* The node's own disks keep matching: they may have been chosen with tolerance, or enlarged since. */
static char *check_size(const rf_profile *profile, const struct rf_disk *disk, bool tolerant)
{
    const struct rf_size_band asked = profile->storage.match.size;
    const struct rf_size_band band = tolerant || rf_disk_member(profile->node.id, disk) ? with_tolerance(asked) : asked;
    const bool small = disk->size < band.min;
    const bool large = band.max && disk->size > band.max && !rf_disk_committed(profile->node.id, disk);
    if (!small && !large)
        return NULL;
    const uint64_t limit = small ? asked.min : asked.max;
    rf_autofree char *have = rf_size_text_versus(disk->size, limit);
    rf_autofree char *bound = rf_size_text_versus(limit, disk->size);
    return rf_format("size %s is %s %s", have, small ? "below" : "above", bound);
}

static char *check_size_exact(const rf_profile *profile, const struct rf_disk *disk)
{
    return check_size(profile, disk, false);
}

static char *check_size_tolerant(const rf_profile *profile, const struct rf_disk *disk)
{
    return check_size(profile, disk, true);
}

static char *check_rotational(const rf_profile *profile, const struct rf_disk *disk)
{
    enum rf_tristate asked = profile->storage.match.rotational;
    if (asked == RF_ANY || (asked == RF_YES && disk->rotational == RF_ROTATIONAL_YES) ||
        (asked == RF_NO && disk->rotational == RF_ROTATIONAL_NO))
        return NULL;
    if (disk->rotational == RF_ROTATIONAL_UNKNOWN)
        return rf_strdup("does not report whether it is rotational");
    return rf_strdup(asked == RF_YES ? "not rotational" : "rotational");
}

static bool text_matches(const char *pattern, const char *text)
{
    size_t length = strlen(pattern);
    if (length && pattern[length - 1] == '*')
        return strncmp(pattern, text, length - 1) == 0;
    return strcmp(pattern, text) == 0;
}

static bool wwn_matches(const char *pattern, const char *wwn)
{
    rf_autofree char *asked = rf_spell_wwn(pattern), *has = rf_spell_wwn(wwn);
    return text_matches(pattern, wwn) || text_matches(asked, has) || rf_wwn_equal(pattern, wwn);
}

/* udev and older versions of lsblk write underscores for blanks. */
static char *with_single_blanks(const char *text)
{
    char *result = rf_alloc(strlen(text) + 1);
    for (char *out = result; *text; text++)
        if (!strchr(" _", *text))
            *out++ = *text;
        else if (out == result || out[-1] != ' ')
            *out++ = ' ';
    return result;
}

static bool model_matches(const char *pattern, const char *model)
{
    rf_autofree char *asked = with_single_blanks(pattern), *has = with_single_blanks(model);
    return text_matches(asked, has);
}

/* sysfs cuts the model of a SATA disk, and existing profiles have that form. */
static bool ata_model_matches(const char *pattern, const char *model)
{
    rf_autofree char *cut = rf_clean_text(rf_format("%.*s", SCSI_MODEL_LENGTH, model));
    return model_matches(pattern, model) || (cut && text_matches(pattern, cut));
}

/* udev links a SATA disk as both "…-ata-1.0" and "…-ata-1". */
static bool path_matches(const char *pattern, const char *path)
{
    rf_autofree char *with_device = rf_format("%s.0", pattern);
    return text_matches(pattern, path) || (strstr(pattern, "-ata-") && strcmp(with_device, path) == 0);
}

static char *check_text(const char *name, const struct rf_texts *asked, const char *has,
                        bool (*matches)(const char *pattern, const char *text))
{
    if (!asked->count)
        return NULL;
    if (!has)
        return rf_format("has no %s", name);
    for (size_t i = 0; i < asked->count; i++)
        if (matches(asked->items[i], has))
            return NULL;
    return asked->count > 1 ? rf_format("%s \"%s\" is not listed", name, has)
                            : rf_format("%s \"%s\" is not \"%s\"", name, has, asked->items[0]);
}

static char *check_texts(const rf_profile *profile, const struct rf_disk *disk)
{
    const struct rf_disk_match *match = &profile->storage.match;
    const struct rf_texts transport = {(char *[]){match->transport}, match->transport != NULL};
    const bool nvme = disk->transport && strcmp(disk->transport, "nvme") == 0;
    return check_text("model", &match->model, disk->model, nvme ? model_matches : ata_model_matches)
               ?: check_text("serial", &match->serial, disk->serial, text_matches)
               ?: check_text("wwn", &match->wwn, disk->wwn, wwn_matches)
               ?: check_text("path", &match->path, disk->by_path, path_matches)
               ?: check_text("transport", &transport, disk->transport, text_matches);
}

char *rf_disk_mismatch(const rf_profile *profile, const struct rf_disk *disk, bool tolerant)
{
    char *(*const checks[])(const rf_profile *profile, const struct rf_disk *disk) = {
        check_pool,
        check_use,
        check_writable,
        check_identity,
        tolerant ? check_size_tolerant : check_size_exact,
        check_rotational,
        check_texts,
    };
    for (size_t i = 0; i < RF_COUNT(checks); i++) {
        char *reason = checks[i](profile, disk); /* cppcheck-suppress uninitvar ; misreads the array's declaration */
        if (reason)
            return reason;
    }
    return NULL;
}

bool rf_disks_need_tolerance(const rf_profile *profile, const rf_machine *machine)
{
    size_t count = 0;
    for (size_t i = 0; i < machine->disks_count; i++) {
        rf_autofree char *reason = rf_disk_mismatch(profile, &machine->disks[i], false);
        count += !reason;
    }
    return count < rf_profile_disks(profile);
}

static void append_absent(char **text, const struct rf_texts *listed, const rf_machine *machine, size_t offset,
                          bool (*matches)(const char *pattern, const char *text))
{
    for (size_t i = 0; listed->count > 1 && i < listed->count; i++) {
        bool found = false;
        for (size_t n = 0; n < machine->disks_count; n++) {
            const char *has = *(char *const *)((const char *)&machine->disks[n] + offset);
            found |= has && matches(listed->items[i], has);
        }
        if (!found)
            rf_append(text, "%s%s", *text ? ", " : "", listed->items[i]);
    }
}

char *rf_disks_absent(const struct rf_disk_match *match, const rf_machine *machine)
{
    char *text = NULL;
    append_absent(&text, &match->serial, machine, offsetof(struct rf_disk, serial), text_matches);
    append_absent(&text, &match->wwn, machine, offsetof(struct rf_disk, wwn), wwn_matches);
    append_absent(&text, &match->path, machine, offsetof(struct rf_disk, by_path), path_matches);
    return text;
}
