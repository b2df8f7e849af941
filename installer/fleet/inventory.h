/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The nodes of a directory of profiles. */
#pragma once

#include "base/core/json.h"
#include "base/run/argv.h"
#include "installer/fleet/connections.h"

struct rf_fleet_node {
    char *id;   /* the file's name if its profile is invalid */
    char *host; /* node.hostname, or the endpoint of a member without a file of its own */
    char *file;
    char *cluster;     /* its id, or NULL */
    char *problem;     /* why it cannot be contacted, or NULL */
    json_t *aliases;   /* {ID: true} for the nodes that an invalid file stands for; or NULL */
    bool unlisted;     /* it has no profile here, and always a problem */
    bool tolerated;    /* that is only a warning, because release 0.2.0 succeeded */
    json_t *peers;     /* {ID: true} for the other members that it reports; NULL until it is asked */
    bool own;          /* `file` is its own profile, not another member's */
    json_t *digests;   /* of that file; see profiles/drift.h */
    json_t *stored;    /* the same of a cluster member's stored profile; NULL until it has answered */
    bool local_backup; /* that file's repository is a path, which no cluster shares */
    json_t *row;       /* see status.h; NULL until it is asked */
    json_t *keys;      /* of that file, as rf_profile_keys lists them */
    json_t *trusted;   /* the node's unchecked rf_trusted_keys; NULL if it reports none */
    char *conflict;    /* a setting that another customer has too, or NULL */
};

/* Set the members up to `thorough`; the rest starts as zeroes. */
struct rf_fleet {
    const char *directory;
    const char *user, *ssh_config, *identity; /* or NULL */
    unsigned seconds;                         /* for a node's status */
    unsigned parallel;                        /* nodes that are contacted at a time */
    bool thorough;       /* files that are left out, and host keys without a profile, are failures */
    json_t *other_files; /* {PATH: true} for the YAML files that are no node's profile */
    struct rf_fleet_node *nodes;
    size_t count;
    char *left_out; /* " ID" for each node that rf_fleet_select has removed, " (ID)" if unlisted; or NULL */
    struct rf_fleet_connections connections;
};

/* Reads the profiles in and below the directory. An invalid one is a node with a problem. Warns on standard error of
 * conflicts between customers, and of files that it leaves out. Fails if there is no node. */
int rf_fleet_load(struct rf_fleet *fleet, rf_error **err);

/* Keeps the nodes that match any glob of `only`, or all if it is empty, and none of `except`. A glob is for a node's
 * id, file or subdirectory. Fails if one matches nothing, or if no node is left. */
int rf_fleet_select(struct rf_fleet *fleet, const struct rf_argv *only, const struct rf_argv *except, rf_error **err);

/* Appends a node, which invalidates pointers to the others. */
struct rf_fleet_node *rf_fleet_add(struct rf_fleet *fleet, const char *id, const char *file);

/* NULL if no node has that id or alias. */
struct rf_fleet_node *rf_fleet_find(const struct rf_fleet *fleet, const char *id);

/* False for standalone nodes. */
bool rf_fleet_same_cluster(const struct rf_fleet_node *one, const struct rf_fleet_node *other);

void rf_fleet_node_clear(struct rf_fleet_node *node);
void rf_fleet_clear(struct rf_fleet *fleet);
#define rf_autofleet RF_CLEANUP(rf_fleet_clear)

/* Where the workstation remembers something about a node or admin, below DIRECTORY/.fleet. The caller frees it. */
char *rf_fleet_state_path(const struct rf_fleet *fleet, const char *name, const char *suffix);
int rf_fleet_state_save(const struct rf_fleet *fleet, const char *name, const char *suffix, const json_t *state,
                        rf_error **err);

/* Calls `work` for each index below `count`, from up to fleet->parallel threads. */
void rf_fleet_parallel(const struct rf_fleet *fleet, size_t count, void (*work)(void *data, size_t index), void *data);
