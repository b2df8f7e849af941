/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An OVF descriptor (DMTF DSP0243, versions 0.9 to 2), with the extensions of VMware, VirtualBox, Xen and oVirt. */
#pragma once

#include "base/core/json.h"
#include "postinstall/libvirt/xml.h"

#include <stdint.h>

#define RF_OVF_MAX (4U << 20)

struct rf_ovf {
    unsigned cores;       /* 0: not stated */
    uint64_t memory;      /* bytes; 0: not stated */
    const char *firmware; /* "bios" or "uefi"; NULL: not stated */
    bool tpm, windows;
    json_t *nics; /* [{network, mac}]; either may be absent */
    /* [{file, size, chunk, gzip, capacity}], the boot disk first. A blank disk has no "file". The numbers are bytes, and
     * 0 if they are not stated. */
    json_t *disks;
};

/* Reads the default configuration. Refuses a DOCTYPE, several VMs, and disks with a parent, an absolute path or a URL.
 * Clear the result also after a failure. */
int rf_ovf_parse(const char *text, size_t size, struct rf_ovf *ret_ovf, rf_error **err);
void rf_ovf_clear(struct rf_ovf *ovf);

/* The document despite the exporters' known faults, with the element names of version 1 (ovf_document.c). */
xmlDoc *rf_ovf_document(const char *text, size_t size, rf_error **err);
