/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/overlay.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/retire.h"

#include <string.h>

#define REMEDY "see docs/how-to/snapshots-and-exports.md#external-snapshots"

static int refuse_snapshot(virDomainPtr domain, const char *name, rf_error **err)
{
    rf_autofree char *snapshot = NULL;
    if (virDomainSnapshotListNames(domain, &snapshot, 1, VIR_DOMAIN_SNAPSHOT_LIST_EXTERNAL) <= 0)
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "%s has the external snapshot '%s', so its images lack the later writes; delete that snapshot, which "
        "keeps them, and " REMEDY,
        name, snapshot);
}

int rf_overlay_refuse(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, NULL);
    if (!domain || !rf_domain_ours(domain))
        return 0;
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    if (!disks || refuse_snapshot(domain, name, err) < 0)
        return -1;
    rf_autofree char *image = rf_node_image_path(model, name, 0);
    const char *used = rf_json_string(json_array_get(disks, 0), "path");
    if (used && strncmp(used, "/dev/", strlen("/dev/")) != 0 && rf_exists(used) && rf_exists(image) &&
        !rf_same_file(used, image))
        return rf_fail(err, RF_FAILED, "%s writes to %s instead of its image %s; " REMEDY, name, used, image);
    return 0;
}
