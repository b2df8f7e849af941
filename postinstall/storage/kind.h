/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The kinds of pool. A pool supplies either files or volumes, which are block devices. Every operation takes the pool's
 * record (docs/reference/operations.md#pools) with "name" added. A command that reads is killed after
 * RF_POOL_ANSWER_SECONDS.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/paths.h"
#include "base/run/command.h"

#include <stdint.h>

#define RF_POOL_RUN_DIR RF_RUN_DIR "/pools"

enum { RF_POOL_ANSWER_SECONDS = 15 };

struct rf_pool_usage {
    uint64_t size, free;
    unsigned metadata_percent;
    bool degraded, read_only;
    char health[512]; /* why it is degraded, or a warning; else empty */
};

/* Holds the token at the top of an NFS export or SMB share. */
#define RF_POOL_TOKEN_NAME "richtfest-pool"

/* Storage on a server. It holds a token, which is also in the record of each node that uses it. */
struct rf_remote_ops {
    /* Mounts it or logs in, and writes nothing to it. `password` may be NULL. */
    int (*connect)(const json_t *pool, const char *password, rf_error **err);
    /* Asks the server itself, not a cache. Returns the token, which the caller frees; "" if there is none. */
    char *(*token)(const json_t *pool, rf_error **err);
    /* Stores the record's token in place of `former`. If that is "", it refuses foreign data without `consent`. */
    int (*mark)(const json_t *pool, const char *former, bool consent, rf_error **err);
    /* Makes the images accessible. */
    int (*activate)(const json_t *pool, rf_error **err);
};

struct rf_volume_ops {
    bool thick; /* a volume takes its whole size at once, and begins with stale data */
    /* The names of all volumes on that storage, in a shared pool only this node's, as an array that the caller owns. */
    json_t *(*list)(const json_t *pool, rf_error **err);
    /* The directory of their devices. The caller frees it. Pure. */
    char *(*directory)(const json_t *pool);
    /* The device exists afterwards. Sizes are whole MiB. */
    int (*create)(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err);
    int (*grow)(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err);
    /* Fails while it is open. */
    int (*remove)(const json_t *pool, const char *volume, rf_error **err);
};

enum rf_attach {
    RF_ATTACH_JOIN,  /* beside its owner, which is about to move the guest here */
    RF_ATTACH_OWN,   /* as its owner, after the former one has stopped writing */
    RF_ATTACH_SEIZE, /* the same, but the storage must reject all other nodes first */
};

/* Storage that a cluster shares. An `image` is a file or a volume's device. All are repeatable. */
struct rf_sharing_ops {
    /* The text that says who owns a guest, which the caller frees; "" if there is none. Asks the server itself. */
    char *(*read_owner)(const json_t *pool, const char *guest, rf_error **err);
    /* Atomic and durable. */
    int (*write_owner)(const json_t *pool, const char *guest, const char *text, rf_error **err);
    /* Optional: waits until the image can be seized. Changes nothing. */
    int (*await_free)(const json_t *pool, const char *image, rf_error **err);
    int (*attach)(const json_t *pool, const char *image, enum rf_attach mode, rf_error **err);
    /* Optional. Fails while the image is open. */
    int (*detach)(const json_t *pool, const char *image, rf_error **err);
    /* Only where seizing an image fences whole nodes: lets this one write to its other images again. */
    int (*keep_access)(const json_t *pool, rf_error **err);
};

struct rf_pool_ops {
    const char *kind;
    bool clones;   /* its files can share blocks */
    bool suspends; /* its I/O waits for lost disks */
    int (*usage)(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err); /* NULL: statvfs(3) */
    const struct rf_remote_ops *remote;   /* NULL: it is on the node's own disks, and raid/pool starts it */
    const struct rf_volume_ops *volumes;  /* NULL: it supplies files */
    const struct rf_sharing_ops *sharing; /* NULL: it cannot be shared */
};

extern const struct rf_pool_ops rf_pool_lvm_thin, rf_pool_zfs, rf_pool_nfs, rf_pool_smb, rf_pool_iscsi,
    rf_pool_shared_lun, rf_pool_ceph;

/* The record of a pool, which the caller owns; NULL if it has none or that is damaged. */
json_t *rf_pool_load(const char *root, const char *name);

/* Those of the record's kind. The pool main, which has no record, is of kind xfs. */
const struct rf_pool_ops *rf_pool_ops_of(const json_t *pool);

/* Whether the pool, which may be NULL, is one of cluster.pools. */
bool rf_pool_shared(const json_t *pool);

/* Whether it is shared, and has `keep_access`. */
bool rf_pool_fences_nodes(const json_t *pool);

/* How the names of the pool's own volumes begin. The caller frees it. */
char *rf_pool_volume_prefix(const json_t *pool);

/* The names of those volumes, as an array that the caller owns. */
json_t *rf_pool_volumes(const json_t *pool, rf_error **err);

/* Runs `program` followed by `words`, and returns its output. The caller frees it. `words`, `input`: or NULL. */
char *rf_pool_run(const char *const *program, const char *const *words, const char *input, unsigned seconds,
                  rf_error **err);

/* The same for a command that reads. */
char *rf_pool_ask(const char *const *program, const char *const *words, rf_error **err);

/* The same, but "" if the command says that its file or object does not exist. */
char *rf_pool_ask_optional(const char *const *program, const char *const *words, rf_error **err);

/* The same for a command that changes the storage, and may take minutes. `input` may be NULL. */
int rf_pool_change(const char *const *program, const char *const *words, const char *input, rf_error **err);
