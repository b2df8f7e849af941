/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Proxmox's VM archive, by vma_spec.txt of pve-qemu: a header, then extents with the disks' clusters in any order. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>
#include <stdint.h>

#define RF_VMA_MAGIC "VMA\0"

enum { RF_VMA_CLUSTER = 65536, RF_VMA_SLOTS = 256 };

struct rf_vma_stream {
    const char *name; /* "drive-scsi0"; NULL: an unused slot */
    uint64_t size;
};

typedef struct rf_vma rf_vma;

/* Reads and verifies the header. `fd` may be a pipe, and stays the caller's. */
rf_vma *rf_vma_open(int fd, rf_error **err);
void rf_vma_free(rf_vma *vma);
RF_GUARD(rf_vma, rf_vma_free);
#define rf_autovma RF_CLEANUP(rf_guard_rf_vma)

/* RF_VMA_SLOTS entries, by stream ID; borrowed. */
const struct rf_vma_stream *rf_vma_streams(const rf_vma *vma);

/* The text of an embedded configuration file, which the caller frees; NULL if there is none of that name. */
char *rf_vma_file(const rf_vma *vma, const char *name);

/* Consecutive clusters of one stream. `data` is valid during the call, and padded with zeroes to whole clusters. */
struct rf_vma_run {
    unsigned stream;
    uint64_t offset;
    size_t size;
    const char *data;
};

typedef int rf_vma_sink(void *data, const struct rf_vma_run *run, rf_error **err);

/* Reads to the end, and gives `sink`, which may be NULL, all clusters that are stored with data. Fails unless every
 * cluster of every stream occurs exactly once. The format has no checksums for the data. */
int rf_vma_read(rf_vma *vma, rf_vma_sink *sink, void *data, rf_error **err);
