/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The Ceph that a cluster's members run. Its fsid and keys derive from the cluster's secret. The bundle has
 *   settings.ceph.FSID = {"monitors": [MEMBER, ...], "founder": MEMBER}
 * where "founder" is present only until that member has created the first monitor.
 */
#pragma once

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "postinstall/model/cluster.h"
#include "postinstall/storage/ceph_client.h"

#define RF_CEPH_HOST "rf-" /* then a member's id: the name of its CRUSH host, monitor and manager */

struct rf_ceph {
    const rf_profile *profile;
    const struct rf_pool *pool;
    rf_cluster *cluster;
    char *host;  /* of this node */
    char *store; /* its monitor's directory */
    char fsid[RF_UUID_TEXT];
};

/* The profile must have such a pool. The caller clears the result, also after a failure. */
int rf_ceph_open(const rf_profile *profile, struct rf_ceph *ret_ceph, rf_error **err);
void rf_ceph_clear(struct rf_ceph *ceph);
#define rf_autoceph RF_CLEANUP(rf_ceph_clear)

/* Those settings, or NULL if this Ceph has not been created. */
const json_t *rf_ceph_settings(const struct rf_ceph *ceph);

/* The member with monitor number `index`; NULL after the last. */
const struct rf_cluster_member *rf_ceph_monitor(const struct rf_ceph *ceph, size_t index);

/* A key in Ceph's notation; and a keyring with it for `entity`, followed by `caps`. Free them with rf_free_secret. */
char *rf_ceph_key(const struct rf_ceph *ceph, const char *purpose, rf_error **err);
char *rf_ceph_keyring(const struct rf_ceph *ceph, const char *entity, const char *caps, rf_error **err);

/* Writes ceph.conf and the administrator's keyring. */
int rf_ceph_configure(const struct rf_ceph *ceph, rf_error **err);

/* Run `ceph WORDS`. The first returns its JSON output, which the caller owns. `input` may be NULL. */
json_t *rf_ceph_ask(const char *const *words, rf_error **err);
int rf_ceph_tell(const char *const *words, const char *input, rf_error **err);

/* Gives a daemon's directory to the user ceph, and starts ceph-TYPE@ID.service. */
int rf_ceph_start_daemon(const char *type, const char *id, const char *directory, rf_error **err);
