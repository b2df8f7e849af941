/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The read-only view of a cluster: members, leader and guest placement. A snapshot without secrets. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

#define RF_STATE_CLUSTER RF_STATE_DIR "/cluster" /* 0700; a link into the private volume on encrypted nodes */
#define RF_CLUSTER_BUNDLE RF_STATE_CLUSTER "/bundle.json"
#define RF_CLUSTER_MESH_KEY RF_STATE_CLUSTER "/mesh.key" /* this node's WireGuard private key, base64 */
#define RF_CLUSTER_TICKET RF_STATE_DIR "/cluster-ticket" /* 0600; present until the node has joined */
/* From the installer until founding or joining; see postinstall/cluster/recovery.h. The CA's directory is encrypted. */
#define RF_CLUSTER_RECOVERY_NAME "ca/recovery.local"
#define RF_CLUSTER_RECOVERY RF_STATE_DIR "/" RF_CLUSTER_RECOVERY_NAME
#define RF_CLUSTER_CONFIRMED RF_RUN_DIR "/cluster-confirmed" /* the placement has been confirmed since boot */
#define RF_CLUSTER_ALONE RF_RUN_DIR "/cluster-alone"         /* unconfirmed, but in a pair whose other node is silent */

#define RF_CLUSTER_FORMAT 1 /* of bundles, tickets and RPC messages */
#define RF_CLUSTER_BUNDLE_MAX (64U << 20)
#define RF_CLUSTER_SSH_PORT 7022
#define RF_CLUSTER_WITNESS_INDEX (RF_CLUSTER_NODES_MAX + 1)
#define RF_CLUSTER_FRONT_INDEX 30 /* host part of the front role's routed address */

#define RF_CLUSTER_GUEST_DOMAIN "guest_domain" /* setting: the DNS domain of guests without a domain controller */

/* What a member's program understands. State that a lower level would misread waits for rf_cluster_all_support. */
enum {
    RF_CLUSTER_LEVEL_1 = 1,                /* Richtfest 0.2; 0.1 records no level, which is 0 */
    RF_CLUSTER_LEVEL_2 = 2,                /* storage pools */
    RF_CLUSTER_LEVEL = RF_CLUSTER_LEVEL_2, /* of this program */
};

struct rf_cluster_member {
    const char *id;
    unsigned index;       /* 1 to 16; stable, also across a rebuild. 0: this node, while it is not a member */
    unsigned generation;  /* 1, and one more after each rebuild */
    unsigned level;       /* as last recorded; falls again after a rollback */
    const char *endpoint; /* host name, IPv4 or IPv6 address */
    char address[16];     /* in the mesh: cluster.subnet + index */
    const char *mesh_key, *host_key, *client_key; /* public keys; NULL before founding and while revoked */
};

enum rf_cluster_state {
    RF_CLUSTER_FOUNDING, /* no bundle yet; the view shows what founding will create */
    RF_CLUSTER_JOINING,  /* no bundle yet; this node needs a ticket */
    RF_CLUSTER_MEMBER,
    RF_CLUSTER_REMOVED,
};

typedef struct rf_cluster {
    const char *id;
    const char *root; /* "" on a node */
    enum rf_cluster_state state;
    struct rf_cluster_member members[RF_CLUSTER_NODES_MAX]; /* nodes that have joined, ordered by index */
    size_t members_count;
    const struct rf_cluster_member *self;    /* never NULL */
    const struct rf_cluster_member *leader;  /* NULL unless founding or a member */
    const struct rf_cluster_member *witness; /* or NULL; its key is settings.witness.mesh_key, NULL until set */
    char front_address[16];
    json_t *shared; /* the bundle's public part: epoch, serial, members, guests, settings */
    /* private */
    struct rf_cluster_member witness_storage;
    json_t *strings;
    json_t *replicated; /* the names of the profile's guests with `replicate`, as keys */
} rf_cluster;

/* The stored bundle, including its secrets; the caller owns it. NULL and *err if it is missing or unusable. */
json_t *rf_cluster_bundle_read(const char *root, rf_error **err);

/* The part of a bundle that holds no secrets; the caller owns it. */
json_t *rf_cluster_bundle_public(const json_t *bundle);

/* Adds the key "cluster" to a node's facts, unless the node has neither a bundle, a ticket nor a cluster to recover. */
void rf_cluster_facts(json_t *facts, const char *root);

/* Builds the view from a profile and `facts` (may be NULL); it borrows from neither. NULL for a standalone node.
 * Conflicts between the two are added to `problems`. Pure. */
rf_cluster *rf_cluster_new(const rf_profile *profile, const json_t *facts, const char *root, rf_problems *problems);

/* What can be understood of the stored profile: a mistake in it must not cut a node off from its peers. */
rf_profile *rf_stored_profile(const char *root, rf_error **err);

/* A fresh view from the stored profile and bundle. Fails unless this node is a member. */
rf_cluster *rf_cluster_load(const char *root, rf_error **err);
void rf_cluster_free(rf_cluster *cluster);
RF_GUARD(rf_cluster, rf_cluster_free);
#define rf_autocluster RF_CLEANUP(rf_guard_rf_cluster)

/* Whether this node may rely on the recorded placement: it is founding, or a member that has been confirmed. */
bool rf_cluster_confirmed(const rf_cluster *cluster);

/* Whether it may rely on one guest's placement: as above, or it is alone in a pair, and the other node cannot have
 * taken that guest over without it. That excludes guests that are moving, highly available or replicated. */
bool rf_cluster_guest_confirmed(const rf_cluster *cluster, const char *name);

/* The member with this id, or NULL. Both arguments may be NULL. */
const struct rf_cluster_member *rf_cluster_member(const rf_cluster *cluster, const char *id);

/* Whether the bundle records at least `level` for that member, reachable or not; false for a non-member. Pure. */
bool rf_cluster_member_supports(const rf_cluster *cluster, const char *id, unsigned level);

/* The same for all members; true for a standalone node (NULL). Pure. */
bool rf_cluster_all_support(const rf_cluster *cluster, unsigned level);

/* Equal for nodes that use one backup repository in the same way; NULL without backups. The caller frees it. Pure. */
char *rf_cluster_repository_tag(const rf_profile *profile);

/* Whether this node checks and prunes its repository for all members that use it: the leader if it is one of them,
 * else the first. True for a standalone node (NULL). Pure. */
bool rf_cluster_maintains_repository(const rf_cluster *cluster, const rf_profile *profile);

/* A guest's entry {"node", "address", ...} and the id of its recorded host; NULL if there is none or no cluster. */
const json_t *rf_cluster_guest(const rf_cluster *cluster, const char *name);
const char *rf_cluster_placement(const rf_cluster *cluster, const char *name);

/* What that entry says. Its texts are borrowed, and NULL if it lacks them. */
struct rf_guest_entry {
    bool recorded; /* the cluster has an entry */
    const char *host;
    const char *standby; /* may have a copy */
    const char *former;  /* its host before a failover, until that has put its disks aside */
    const char *pool;    /* the shared one from which any member can take it over */
    bool lost;           /* its disks were on a node that has been rebuilt or removed */
    json_t *move;        /* an unfinished one */
    const char *moving_to;
    json_t *ha;
};

/* Of an element of the bundle's "guests", or by name. Both arguments may be NULL. */
struct rf_guest_entry rf_guest_entry_of(const json_t *entry);
struct rf_guest_entry rf_cluster_entry(const rf_cluster *cluster, const char *name);

/* A guest that any member can take over from this shared pool, or NULL. */
const char *rf_cluster_pool_guest(const rf_cluster *cluster, const char *pool);

/* settings.KEY of the bundle, or NULL. */
const json_t *rf_cluster_setting(const rf_cluster *cluster, const char *key);

/* The node that hosts a guest, or will once the profile is published. `exists_here`: it has local state. */
const char *rf_cluster_host(const rf_cluster *cluster, const rf_profile *profile, const struct rf_guest *guest,
                            bool exists_here);

/* `local` (guest name to address; may be NULL) plus the addresses reserved in the cluster. The caller owns it. */
json_t *rf_cluster_addresses(const rf_cluster *cluster, const json_t *local);
