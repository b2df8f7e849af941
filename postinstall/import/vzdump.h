/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A vzdump backup of a VM as a stream: a VMA archive, which a jailed zstd, gzip or lzop may have to decompress. */
#pragma once

#include "postinstall/import/vma.h"

typedef struct rf_vzdump rf_vzdump;

/* Returns 1 and the backup with its header read, or 0 if the file is something else. `path` is absolute. */
int rf_vzdump_open(const char *path, rf_vzdump **ret_backup, rf_error **err);
void rf_vzdump_free(rf_vzdump *backup);

/* Borrowed. */
const rf_vma *rf_vzdump_archive(const rf_vzdump *backup);

/* rf_vma_read, which also fails if the decompressor does: only that verifies the data. */
int rf_vzdump_read(rf_vzdump *backup, rf_vma_sink *sink, void *data, rf_error **err);
