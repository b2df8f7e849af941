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
#define RF_BACKUP_RETIRED "retired.json"                   /* among the keys, during a rotation */
#define RF_BACKUP_KEYS_LOCK RF_RUN_DIR "/backup-keys.lock"
#define RF_BACKUP_CA "cacert.pem" /* among the keys: the private CA of the server, if it has one */

/* Whether this node has such keys for the profile's repository. */
bool rf_backup_keys_own(const char *root, const rf_profile *profile);

/* Creates them as a copy of the shared ones, unless they exist. */
int rf_backup_keys_make_own(const char *root, const rf_profile *profile, rf_error **err);

/* Does that before the bundle `next` replaces the password, if this node's repository is not the cluster's. */
int rf_backup_keys_protect(const char *root, const json_t *previous, const json_t *next, rf_error **err);

/* The keys in `directory`, as an object from file name to text. The caller owns it. */
json_t *rf_backup_keys_read(const char *directory, rf_error **err);

/* On the leader, under RF_BACKUP_KEYS_LOCK: stores {"keys", "replace"} as the shared keys. */
int rf_backup_keys_accept(const char *root, const json_t *args, rf_error **err);

/* Records that the keys in use have opened the profile's repository, so that rf_backup_keys_make_own keeps them. */
void rf_backup_keys_opened(const char *root, const rf_profile *profile);

/* Copies the password in the directory `keys` aside, unless it is `next`. It may be the only key to a repository. */
int rf_backup_keep_password(const char *keys, const char *next, rf_error **err);
