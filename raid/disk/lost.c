/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/lost.h"

#include "base/core/file.h"
#include "raid/disk/foreign.h"

int rf_fail_lost(rf_error **err, const char *device, const char *what)
{
    if (!rf_exists(device))
        return rf_fail(err, RF_FAILED,
                       "%s is missing. This node was fully installed (one of its disks is marked as bootable), so the "
                       "device is not recreated; reboot, and check the disks if it is still missing",
                       device);
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s has lost %s. This node was fully installed (one of its disks is marked as bootable), so the "
                   "device held the node's data and was not written. Repair it or recover its data from a rescue "
                   "system; if the data is not needed, wipe all of this node's disks there (" RF_FOREIGN_EMPTY
                   ") and try again",
                   device, what);
}
