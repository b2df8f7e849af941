/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The backup keys in a cluster. The shared ones belong to the leader's file set "ca". A member with a repository of
 * its own may keep other keys in a directory that is not shared, together with that repository's name.
 */
#pragma once

#include "postinstall/cluster/rpc.h"

#define RF_BACKUP_KEYS_NAME "ca/backup"
#define RF_BACKUP_KEYS RF_STATE_DIR "/" RF_BACKUP_KEYS_NAME
#define RF_BACKUP_OWN_KEYS RF_BACKUP_KEYS ".local"
#define RF_BACKUP_EXPORTED RF_STATE_DIR "/backup/exported" /* a short digest of the password that was exported here */
#define RF_BACKUP_KEYS_LOCK RF_RUN_DIR "/backup-keys.lock"
#define RF_BACKUP_CA "cacert.pem" /* among the keys: the private CA of the server, if it has one */

/* Whether this node has such keys for the profile's repository. */
bool rf_backup_keys_own(const char *root, const rf_profile *profile);

/* Creates them as a copy of the shared ones, unless they exist. */
int rf_backup_keys_make_own(const char *root, const rf_profile *profile, rf_error **err);

/* Does that before the bundle `next` replaces the password, if this node's repository is not the cluster's. */
int rf_backup_keys_protect(const char *root, const json_t *previous, const json_t *next, rf_error **err);

/* Has the leader store the keys in `directory` as the shared ones, and fetches the result. Without `replace`, it only
 * takes those that it lacks. */
int rf_backup_keys_submit(const rf_cluster *cluster, rf_runner *runner, const char *directory, bool replace,
                          rf_error **err);

/* The verb "backup-keys". */
int rf_verb_backup_keys(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
