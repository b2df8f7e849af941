/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The source's side of a transfer. Each point has a bitmap of its name in the guest's disks, which records the writes
 * after it. The standby says which point it has, so the source needs no other state.
 */
#pragma once

#include "base/core/json.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"

struct rf_send_options {
    bool compare;            /* compare hashes even if a bitmap is usable */
    bool replace;            /* start from nothing, and overwrite a copy of another lineage */
    bool moving;             /* this is the last increment of a move */
    uint64_t bandwidth;      /* bytes per second; 0: the profile's */
    bool (*cancelled)(void); /* or NULL */

    const char *kill_at; /* see struct rf_apply_options */
};

/* Sends a new point of the guest, whose claim the caller holds. Returns {"time", "seconds", "bytes", "changed",
 * "method", "reason", "point"}, which the caller owns. A failure or kill at any moment loses no change. */
json_t *rf_send(const struct rf_node_guest *guest, struct rf_step_env *env, const struct rf_send_options *options,
                rf_error **err);

/* Ends the export of a killed transfer and removes replication's bitmaps, under the same claim. */
int rf_send_forget(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* The name of a point's bitmap. The caller frees it. */
char *rf_point_bitmap(const json_t *point);

/* Fails if the guest's disks are in a shared pool, which the profile need not say. */
int rf_replication_refuse_shared(const struct rf_node_guest *guest, rf_error **err);
