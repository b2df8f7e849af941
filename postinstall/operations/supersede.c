/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/supersede.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/replication/inquiry.h"

#include <string.h>

bool rf_guest_diskless(const struct rf_node_guest *guest)
{
    rf_autofree char *disk = rf_node_image_path(guest->node, guest->asked->name, 0);
    return rf_guest_placement(guest) != RF_GUEST_HA && !rf_exists(disk);
}

static char *unfinished_live_restore(const struct rf_node_guest *guest)
{
    rf_autofree char *snapshot = rf_restoring_snapshot(guest->node, guest->asked->name);
    return snapshot
               ? rf_format("the live restore of %s has not finished, so what the guest has written since it began has "
                           "no backup, and its disks cannot be read without backup %.8s",
                           guest->asked->name, snapshot)
               : NULL;
}

static char *newer_copy(rf_runner *runner, const struct rf_node_guest *guest,
                        const struct rf_supersession *supersession)
{
    const char *name = guest->asked->name;
    rf_autojson json_t *point = NULL;
    rf_autoerror rf_error *silence = NULL;
    if (rf_copy_locate(guest, runner, &point, &silence) < 0) {
        rf_autofree char *why = rf_error_text(silence);
        return rf_format("%s; that copy may be newer than %s", why, supersession->what);
    }
    const char *lineage = rf_json_string(point, "lineage"), *node = rf_json_string(point, "node");
    if (!lineage || (supersession->lineage && strcmp(lineage, supersession->lineage) != 0) ||
        !rf_version_newer(rf_version_of(point), supersession->version))
        return NULL;
    rf_autofree char *date = rf_date_text(rf_version_of(point).time);
    return rf_format(
        "%s has a copy of %s from %s, which %s newer than %s; 'richtfest guest failover %s' on %s starts the "
        "guest from it",
        node, name, date, supersession->version.time ? "is" : "may be", supersession->what, name, node);
}

int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_supersession *supersession, rf_error **err)
{
    rf_autofree char *loss =
        rf_guest_diskless(guest) ? newer_copy(env->runner, guest, supersession) : unfinished_live_restore(guest);
    if (loss && !supersession->discard_newer)
        return rf_fail(err, RF_BAD_MACHINE, "%s; to go on without those writes, add --" RF_DISCARD_NEWER, loss);
    if (loss)
        rf_step_note(env, "going on, although %s", loss);
    return 0;
}
