/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/supersede.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/role.h"

#include <string.h>

bool rf_guest_has_disks_of(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage)
{
    if (lineage && strcmp(lineage, rf_lineage_of(guest).id) != 0)
        return false;
    for (size_t i = 0; rf_guest_placement(guest) != RF_GUEST_HA && i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *disk = rf_node_image_path(guest->node, guest->asked->name, i);
        if (!rf_exists(disk) || (guest->asked->replicate.to &&
                                 rf_run_argv(runner, RF_ARGV("qemu-img", "info", "-U", "-f", "qcow2", disk), NULL) < 0))
            return false;
    }
    return true;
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

static char *return_to_copy(const struct rf_node_guest *guest, const char *standby)
{
    const char *name = guest->asked->name;
    if (rf_guest_placement(guest) == RF_GUEST_LOST || !rf_cluster_guest(guest->node->cluster, name))
        return rf_format("'richtfest guest failover %s' on %s", name, standby);
    return rf_format("'richtfest guest delete %s --with-its-disk' here (first copy its remaining disks elsewhere: they "
                     "may have newer writes), and then 'richtfest guest failover %s' on %s",
                     name, name, standby);
}

/* The guest's own copy counts, and so does one that the new disks' transfers would overwrite. */
static char *newer_copy(rf_runner *runner, const struct rf_node_guest *guest,
                        const struct rf_supersession *supersession)
{
    const char *name = guest->asked->name;
    const struct rf_lineage own = rf_lineage_of(guest);
    rf_autojson json_t *point = NULL;
    rf_autoerror rf_error *silence = NULL;
    const bool lost = rf_guest_placement(guest) == RF_GUEST_LOST; /* its record may be gone with its host */
    if ((!*own.id && !supersession->lineage && !lost) || rf_guest_has_disks_of(runner, guest, supersession->lineage))
        return NULL;
    const bool expected =
        rf_copy_recorded_standby(guest->node->cluster, name) && !rf_guest_has_disks_of(runner, guest, NULL);
    if (rf_copy_locate(guest, runner, &point, &silence) < 0 && expected) {
        rf_autofree char *why = rf_error_text(silence);
        return rf_format("%s; that copy may be newer than %s", why, supersession->what);
    }
    const char *lineage = rf_json_string(point, "lineage"), *node = rf_json_string(point, "node");
    if (!lineage || (!lost && strcmp(lineage, own.id) != 0 && strcmp(lineage, supersession->lineage ?: "") != 0) ||

        rf_guest_has_disks_of(runner, guest, lineage) || !rf_version_newer(rf_version_of(point), supersession->version))
        return NULL;
    rf_autofree char *date = rf_date_text(rf_version_of(point).time), *commands = return_to_copy(guest, node);
    return rf_format("%s has a copy of %s from %s, which %s newer than %s; to start the guest from it, run %s", node,
                     name, date, supersession->version.time ? "is" : "may be", supersession->what, commands);
}

int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_supersession *supersession, rf_error **err)
{
    rf_autofree char *loss = unfinished_live_restore(guest) ?: newer_copy(env->runner, guest, supersession);
    if (loss && !supersession->discard_newer)
        return rf_fail(err, RF_BAD_MACHINE, "%s; to go on without those writes, add --" RF_DISCARD_NEWER, loss);
    if (loss)
        rf_step_note(env, "going on, although %s", loss);
    return 0;
}
