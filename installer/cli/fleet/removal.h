/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the two parts of `fleet remove-admin` share: locking the admin out, and replacing the secrets. */
#pragma once

#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/exposure.h"

struct removal {
    struct rf_fleet_command command;
    const char *name;
    char *mark; /* the suffix of a file that says that the key worked on a node since its secrets were replaced */
    json_t *keys, *details;
};

#define FOR_TASKS(task, self)                                                                                          \
    for (struct rf_fleet_task *task = (self)->command.batch.tasks;                                                     \
         task < (self)->command.batch.tasks + (self)->command.fleet.count; task++)

static inline bool is_exposed(const struct removal *self, const struct rf_fleet_node *node)
{
    rf_autojson json_t *reasons = rf_fleet_exposure(node, self->keys, self->name);
    return json_array_size(reasons);
}

static inline bool follows_leader(const struct rf_fleet_node *node)
{
    return json_object_size(node->peers) && !rf_json_true(node->row, "leader");
}

/* Remembers where the key works although the secrets were replaced, so that they are replaced again later. */
int rf_removal_mark_exposure(const struct removal *self, rf_error **err);

/* Runs `admin revoke` where the key is gone and the secrets are not new yet. The tasks get the results. */
int rf_removal_replace_secrets(struct removal *self, rf_error **err);
