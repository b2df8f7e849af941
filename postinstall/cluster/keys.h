/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A node's permanent cluster keys, and Ed25519 keys in OpenSSH's formats. */
#pragma once

#include "postinstall/model/cluster.h"

#define RF_CLUSTER_HOST_KEY RF_STATE_CLUSTER "/host_key"
#define RF_CLUSTER_CLIENT_KEY RF_STATE_CLUSTER "/client_key"
#define RF_SSH_KEY_TYPE "ssh-ed25519"

/* 32 random bytes in base64. Free with rf_free_secret. */
char *rf_key_seed_new(void);

/* "ssh-ed25519 AAAA..." for a seed; the caller frees it. NULL if `seed` is not one. */
char *rf_key_public(const char *seed);

/* Writes the private key file for a seed, with mode 0600. */
int rf_key_write(const char *seed, const char *path, rf_error **err);

/* Whether `text` (may be NULL) is exactly one public key, without options or a comment. */
bool rf_key_is_ssh(const char *text);
bool rf_key_is_mesh(const char *text);

/* Whether the node keeps its secrets on an encrypted volume. */
bool rf_cluster_encrypted(const char *root);

/* Creates the cluster directory and the keys that are missing. Returns the public keys as {"host_key", "client_key",
 * "mesh_key"}; the caller owns the object and holds the node lock. */
json_t *rf_cluster_keys(const char *root, rf_error **err);
