/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds the guest images that a running node lacks from a medium. */
#pragma once

#include "base/run/step.h"

struct rf_image_import {
    const char *medium;    /* mounted */
    const char *directory; /* the node's images: RF_BASE_IMAGES */
    bool pending_only;     /* ignore any medium but the one that the node was installed from */
};

/* Never replaces an image or fills the pool's reserve. A damaged overlay is an error, but the others are imported.
 * RF_BAD_MACHINE for a medium of another release. Adds the number of imported images to *count. Repeatable. */
int rf_image_import(struct rf_step_env *env, const struct rf_image_import *import, size_t *count, rf_error **err);
