/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An OVF descriptor (DMTF DSP0243, versions 1 and 2), with VMware's and VirtualBox's notation of the firmware. */
#pragma once

#include "base/core/json.h"

#include <stdint.h>

#define RF_OVF_MAX (4U << 20)

struct rf_ovf {
    unsigned cores;       /* 0: not stated */
    uint64_t memory;      /* bytes; 0: not stated */
    const char *firmware; /* "bios" or "uefi"; NULL: not stated */
    json_t *files;        /* the plain file names of all disks, in the order in which they are attached */
};

/* Refuses a DOCTYPE, several VMs, and disks that are not whole, uncompressed files next to the descriptor. Release
 * `files` afterwards, also after a failure. */
int rf_ovf_parse(const char *text, size_t size, struct rf_ovf *ret_ovf, rf_error **err);
