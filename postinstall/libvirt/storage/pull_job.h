/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies a running disk's backing file into it, in two passes. QEMU drops the backing file from the header without
 * flushing its cluster tables first, so a crash at that moment would turn the last clusters into zeroes. The first
 * pass therefore stops before the header and flushes. The second, which libvirt knows of, has nothing left to copy.
 */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <stdint.h>

struct rf_pull_job {
    rf_libvirt *libvirt;
    const char *guest, *disk; /* a name and a path */
    bool start;               /* if there is no job */
    bool flush;               /* so that a crash keeps what has been copied */
    uint64_t speed;           /* bytes per second; 0: no limit */
};

/* Takes the job's next step. Returns whether it exists afterwards; if so, *offset may have advanced. A job skips what
 * it cannot read, and then ends without changing the header. */
int rf_pull_job_drive(const struct rf_pull_job *job, uint64_t *offset, rf_error **err);

enum rf_disk_pause { RF_PAUSE_NONE, RF_PAUSE_IO_ERROR, RF_PAUSE_NO_SPACE };

/* Whether QEMU has paused the guest because of a disk. */
enum rf_disk_pause rf_domain_disk_pause(rf_libvirt *libvirt, const char *name);
