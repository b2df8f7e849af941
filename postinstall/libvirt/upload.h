/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies a file byte for byte, holes included, into the image pool of another cluster member. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/libvirt.h"

struct rf_upload {
    rf_libvirt *target;
    const char *path;        /* the same on both nodes; an empty file on the target */
    uint64_t bandwidth;      /* bytes per second; 0: unlimited */
    bool (*cancelled)(void); /* optional; polled during the copy */
};

/* Blocks and reports progress. The copy is neither flushed nor verified. */
int rf_upload_run(struct rf_step_env *env, const struct rf_upload *upload, rf_error **err);
