/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Joins parts of segments, which arrive in any order, into whole segments. restic delivers a backup pack by pack, so
 * the parts of one segment usually arrive together. Those that have to wait long are moved to a temporary file.
 */
#pragma once

#include "postinstall/backup/manifest.h"

/* Receives a whole segment in a buffer of rf_segment_buffer_new. It may exchange *buffer for another one or NULL. */
typedef int rf_segment_taker(void *data, size_t index, char **buffer, rf_error **err);

typedef struct rf_assembly rf_assembly;

/* The temporary file has no name and is in `directory`. It holds only data that `take` has yet to get. All arguments
 * are borrowed. */
rf_assembly *rf_assembly_new(const rf_manifest *manifest, const char *directory, rf_segment_taker *take, void *data);
void rf_assembly_free(rf_assembly *assembly);
RF_GUARD(rf_assembly, rf_assembly_free);
#define rf_autoassembly RF_CLEANUP(rf_guard_rf_assembly)

/* Fails for a part that exceeds its segment or overlaps an earlier one. After a failure, it may only be freed. */
int rf_assembly_add(rf_assembly *assembly, struct rf_segment_part part, const char *bytes, rf_error **err);
