/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A tree of segment files for `restic restore --overwrite never` to write to. The data goes straight into the images,
 * and the segments that those have appear to exist, so restic skips them.
 */
#pragma once

#include "base/run/child.h"
#include "postinstall/restore/image_set.h"

typedef struct rf_segment_sink rf_segment_sink;

struct rf_sink_target {
    const rf_manifest *manifest;
    rf_image_set *images;          /* another thread uses it until the sink is freed */
    const char *scratch;           /* a directory beside the images */
    const struct rf_child *writer; /* killed at the first error, because restic would go on to the end */
};

/* Mounts the sink at `path`. The members of `target` are borrowed. */
rf_segment_sink *rf_segment_sink_mount(const char *path, struct rf_sink_target target, rf_error **err);
void rf_segment_sink_free(rf_segment_sink *sink);
RF_GUARD(rf_segment_sink, rf_segment_sink_free);
#define rf_autosegmentsink RF_CLEANUP(rf_guard_rf_segment_sink)

/* Fails with the write error, if there was one. */
int rf_segment_sink_check(const rf_segment_sink *sink, rf_error **err);
