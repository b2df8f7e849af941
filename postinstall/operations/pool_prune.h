/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Deleting the images in a pool that belong to no guest. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

struct rf_pool_prune {
    const char *pool; /* of the profile */
    bool confirmed;   /* otherwise nothing is deleted */
    /* The paths that no record or link names, as rf_pool_orphans returns them. */
    json_t *(*find_orphans)(const char *pool, rf_error **err);
    bool discard_newer; /* also those that may be a guest's newest data */
};

/* Under the node lock. Spares the images that are in use. Appends the paths that it has deleted, or would delete, to
 * the array `pruned`. If the deletion is unsafe, it fails and appends them to `kept` instead.
 * It does the same with an image that may be a guest's newest data, and still deletes the others. */
int rf_pool_prune(rf_runner *runner, const rf_node_model *model, const struct rf_pool_prune *request, json_t *pruned,
                  json_t *kept, rf_error **err);
