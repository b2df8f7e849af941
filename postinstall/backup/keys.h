/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The repository's password and the credentials of its server. They are stored beside the node's CA, and like it
 * are encrypted at rest, shared in a cluster and part of the node's identity.
 */
#pragma once

#include "base/core/paths.h"
#include "base/run/command.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/model/node.h"

#define RF_BACKUP_STATE RF_STATE_DIR "/backup" /* this node's records; no secrets */

/* The path of `file` among the keys that this node uses; with "", of their directory. The caller frees it. */
char *rf_backup_keys_path(const rf_node_model *model, const char *file);

/* Generates the password, and an SSH key for an SFTP repository, unless they exist. */
int rf_backup_keys_ensure(rf_runner *runner, const rf_node_model *model, rf_error **err);

/* Whether the repository needs an SSH key, and a new one at the path `key`. */
bool rf_backup_uses_sftp(const rf_node_model *model);
int rf_backup_generate_ssh_key(rf_runner *runner, const rf_node_model *model, const char *key, rf_error **err);

#define RF_BACKUP_REPOSITORY_VARIABLE "RESTIC_REPOSITORY" /* is parsed, but never stored */

enum rf_quotes { RF_QUOTES_KEEP, RF_QUOTES_REMOVE };

/* Lines of [export] NAME=VALUE as an object that the caller owns. RF_QUOTES_REMOVE reads a quoted value as a shell
 * does, but expands nothing. RF_USAGE for an unknown name; no message quotes a value. */
json_t *rf_backup_credentials_parse(const char *text, enum rf_quotes quotes, rf_error **err);

/* The stored credentials in the directory `keys`; an empty object if there are none. The caller owns it. */
json_t *rf_backup_credentials(const char *keys, rf_error **err);

struct rf_rest_login {
    const char *user, *password; /* or NULL */
};

/* The credentials for a REST server, borrowed. Those of the copy are bound to its URL, so that they still apply when it
 * becomes `backup.repository`. */
struct rf_rest_login rf_backup_rest_login(const json_t *credentials, const char *repository);

/* Adds `given` to the credentials in `keys`; an empty value removes one. RESTIC_PASSWORD replaces the password, and
 * the former one is kept in a file beside it. RESTIC_CACERT names a PEM file, which is copied. */
int rf_backup_credentials_store(const char *keys, const json_t *given, rf_error **err);

/* Whether this node changes its keys itself. On other cluster members, that is up to the leader. */
bool rf_backup_keys_writable(const rf_node_model *model);

/* Fails if it is up to the leader, and that runs a release which takes no keys from other members. */
int rf_backup_keys_need_leader(const rf_node_model *model, rf_error **err);

/* Before a login: gives a member whose repository is not the cluster's its own keys, so that the others keep theirs. */
int rf_backup_keys_separate(const rf_node_model *model, rf_error **err);

/* Records that an administrator has the current password, and tells whether that is so, from any member. */
int rf_backup_key_mark_exported(const rf_node_model *model, rf_error **err);
bool rf_backup_key_exported(const rf_node_model *model);

/* For the installer: records it below `state` (RF_STATE_DIR) for a password that came from an export. */
int rf_backup_key_mark_imported(const char *state, const char *password, rf_error **err);

/* A short digest of a password file, which the caller frees; NULL if it cannot be read. */
char *rf_backup_password_mark(const char *path);
