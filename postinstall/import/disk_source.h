/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A disk image to import: a whole file, or a member of an OVA. */
#pragma once

#include "base/core/json.h"

#include <stdint.h>

#define RF_SNAPSHOT_REFUSAL                                                                                            \
    "the image is a snapshot that depends on a parent; merge the VM's snapshots, or export it as an OVA"

struct rf_disk_source {
    char *name;    /* for messages */
    char *path;    /* absolute, without links; NULL for a blank disk, and for one that is not unpacked yet */
    json_t *parts; /* of a disk in an OVF: [{name, path, offset, length}], its file or its chunks */
    bool gzip;
    unsigned stream; /* of a disk in a vzdump backup: its ID there */
    uint64_t offset, length;
    bool device;        /* a block device, such as a logical volume */
    const char *format; /* qemu-img's name for it; set by rf_disk_source_identify */
    uint64_t size;      /* of the virtual disk; set by rf_disk_source_check */
};

/* Sets up the source for the whole of `file`. Clear it afterwards, also after a failure. */
int rf_disk_source_open(struct rf_disk_source *source, const char *file, rf_error **err);
void rf_disk_source_clear(struct rf_disk_source *source);

/* Sets `format` from the first sectors and the last one, so that no tool has to guess it. Refuses what these show to
 * be a snapshot, a descriptor, truncated or no disk. A raw image must have a boot signature if `boot` is set. */
int rf_disk_source_identify(struct rf_disk_source *source, bool boot, rf_error **err);
