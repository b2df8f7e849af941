/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The nodes of a directory of profiles. */
#pragma once

#include "base/core/json.h"

#include <stdbool.h>

struct rf_fleet_node {
    char *id;   /* the file's name if its profile is invalid */
    char *host; /* node.hostname, or the endpoint of a member without a file of its own */
    char *file;
    char *cluster;   /* its id, or NULL */
    char *problem;   /* why it cannot be contacted, or NULL */
    bool own;        /* `file` is its own profile, not another member's */
    json_t *digests; /* of that file; see profiles/drift.h */
    json_t *row;     /* see status.h; NULL until it is asked */
};

/* Set the first four members; the rest starts as zeroes. */
struct rf_fleet {
    const char *directory;
    const char *user, *ssh_config; /* or NULL */
    unsigned seconds;              /* for a node's status */
    struct rf_fleet_node *nodes;
    size_t count;
};

/* Reads the directory's *.yaml and *.yml files, except shared ones. An invalid profile is a node with a problem. `only`
 * (optional) is a glob for a node's id or its file's name. Fails if no node is left. */
int rf_fleet_load(struct rf_fleet *fleet, const char *only, rf_error **err);
void rf_fleet_clear(struct rf_fleet *fleet);
#define rf_autofleet RF_CLEANUP(rf_fleet_clear)

/* Where the workstation remembers something about a node, below DIRECTORY/.fleet. The caller frees it. */
char *rf_fleet_state_path(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *suffix);
int rf_fleet_state_save(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *suffix,
                        const json_t *state, rf_error **err);

/* Calls `work` for each index below `count`, from up to 32 threads. */
void rf_fleet_parallel(size_t count, void (*work)(void *data, size_t index), void *data);
