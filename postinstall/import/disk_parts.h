/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the `parts` of a disk in an OVF. */
#pragma once

#include "postinstall/import/disk_source.h"

/* Compares them with their lines in the text of a manifest. `name` is that of the whole file. */
int rf_disk_parts_verify(const json_t *parts, const char *name, const char *manifest, rf_error **err);

/* Joins and decompresses them into the sparse file `to`, which becomes the source's path. Fails once that takes more
 * than `limit` bytes. The caller removes the file. */
int rf_disk_parts_unpack(struct rf_disk_source *source, const char *to, uint64_t limit, rf_error **err);
