/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a local pool has on its array: a file system, or a thin pool. */
#pragma once

#include "base/run/step.h"
#include "raid/pool/pool.h"

struct rf_pool_content {
    /* Add the steps that create it, and those that grow it into a larger array. */
    void (*add_creation)(const rf_layout *layout, rf_plan *plan);
    void (*add_growth)(const rf_layout *layout, rf_plan *plan);
    /* Mounts it from `device`, and creates nothing there. */
    int (*mount)(struct rf_step_env *env, const char *pool, const rf_layout *layout, const char *device,
                 rf_error **err);
};

/* That of the pool's kind. */
const struct rf_pool_content *rf_pool_content(const struct rf_pool *pool);
