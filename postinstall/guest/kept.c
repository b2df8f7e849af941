/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/kept.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/exported_firmware.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/opened.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

void rf_kept_describe(const rf_node_model *model, const char *name, const char *disk, time_t dated)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *why = NULL;
    if (rf_lineage_export(model, name, disk, dated, &why) == 0 &&
        rf_exported_firmware_write(runner, model, name, disk, true, &why) >= 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    fprintf(stderr, "richtfest: warning: %s is kept without its lineage, UEFI variables or TPM state: %s\n", disk,
            text);
}

static int rename_part(const char *directory, const char *name, const char *stem, const char *suffix, rf_error **err)
{
    rf_autofree char *from = rf_format("%s/%s%s", directory, name, suffix), *to = rf_format("%s%s", stem, suffix);
    if (rename(from, to) < 0 && errno != ENOENT)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s to %s", from, to);
    return 0;
}

/* Names have whole seconds, and two exports may fall into one. */
static char *unused_stem(const char *directory, const char *name)
{
    for (time_t when = time(NULL);; when++) {
        rf_autofree char *text = rf_time_in_name(when), *stem = rf_format("%s/%s.before-%s", directory, name, text);
        rf_autofree char *disk = rf_format("%s.qcow2", stem);
        if (!rf_exists(disk))
            return RF_STEAL(stem);
    }
}

static bool is_replaceable(const struct rf_node_guest *guest, const char *boot_disk)
{
    const struct rf_lineage exported = rf_lineage_of_export(guest, boot_disk), own = rf_lineage_of(guest);
    if (!*exported.id)
        return !rf_exists(boot_disk);
    return strcmp(exported.id, own.id) == 0 && exported.fork.epoch == own.fork.epoch;
}

/* The boot disk and the lineage go last, so that a repeated export still finds the rest. */
int rf_kept_export(const rf_node_model *model, const char *name, const char *directory, size_t disks, rf_error **err)
{
    static const char *const others[] = {".xml", ".firmware", ("." RF_LINEAGE_FILE)};
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    rf_autofree char *boot_disk = rf_format("%s/%s.qcow2", directory, name), *stem = unused_stem(directory, name);
    rf_autofree char *next = rf_disk_infix(disks), *surplus = rf_format("%s/%s%s.qcow2", directory, name, next);
    if (is_replaceable(opened->guest, boot_disk) && !rf_exists(surplus))
        return 0;
    for (size_t i = RF_GUEST_DISKS_MAX; i-- > 0;) {
        rf_autofree char *infix = rf_disk_infix(i), *suffix = rf_format("%s.qcow2", infix);
        if (rename_part(directory, name, stem, suffix, err) < 0)
            return -1;
    }
    for (size_t i = 0; i < RF_COUNT(others); i++)
        if (rename_part(directory, name, stem, others[i], err) < 0)
            return -1;
    fprintf(stderr, "richtfest: warning: the last export may be of another disk of %s, and is kept as %s.*\n", name,
            stem);
    return 0;
}
