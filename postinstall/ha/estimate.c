/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/estimate.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/volume.h"
#include "postinstall/model/disks.h"

#include <inttypes.h>
#include <sys/stat.h>

enum { COPY_MB = 200, MB = 1000 * 1000 };

static char *duration(uint64_t bytes, uint64_t rate)
{
    const uint64_t minutes = bytes / rate / 60 + 1;
    return minutes < 120 ? rf_format("%" PRIu64 " min", minutes) : rf_format("%" PRIu64 " h", (minutes + 30) / 60);
}

char *rf_ha_enable_title(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const uint64_t rate = guest->node->profile->cluster.bandwidth ?: RF_DRBD_BANDWIDTH;
    uint64_t data = 0, storage = 0;
    bool known = true;
    for (size_t i = 0; i < disks.count; i++) {
        struct stat file;
        const bool exists = stat(disks.items[i].image, &file) == 0;
        const uint64_t bytes = exists ? (uint64_t)file.st_size : disks.items[i].bytes;
        known = known && exists;
        data += bytes;
        storage += rf_volume_size(disks.items[i].bytes, i ? 0 : guest->memory, bytes);
    }
    rf_autofree char *size = rf_size_text_binary(storage), *speed = rf_size_text(rate);
    rf_autofree char *downtime = duration(data, (uint64_t)COPY_MB * MB), *resync = duration(data, rate);
    const char *bound = known ? "about" : "up to";
    return rf_format(
        "Replicate the disk%s of %s to a second node (%s on each); this shuts the guest down once for %s %s "
        "at %d MB/s, and it is protected after a resync of %s %s at %s/s",
        disks.count > 1 ? "s" : "", guest->asked->name, size, bound, downtime, COPY_MB, bound, resync, speed);
}
