/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What others know a node by, and no profile says: its SSH host keys, its machine-id, its certificate authority, the VPN's keys and addresses.
 * For a node that loses all of its disks. Guests are not in it, nor is what the node remembers of them: where their disks are gone, none of
 * that is true any more, and a guest that was set up and has lost its disk is refused.
 *
 *   {"richtfest_identity": 1, "node": "musterkunde-n1", "profile": "…", "files": {"ssh/ssh_host_ed25519_key": "…", …}}
 *
 * A cluster member adds "cluster" (rf_recovery_record).
 */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

#define RF_IDENTITY_MAX (4U << 20) /* bytes, encrypted or not */

/* The document of the node whose state lies in `state` (RF_STATE_DIR). A secret: the caller frees it by rf_free_secret. RF_FAILED: the state can't be
 * read, or has no host key. */
int rf_identity_read(const char *state, const rf_profile *profile, char **ret_text, rf_error **err);

/* Takes such a document. RF_BAD_PROFILE: it is none, is another node's, or holds files that no node of this version has. The caller owns
 * *ret_identity. Pure. */
int rf_identity_parse(const char *text, const char *node_id, json_t **ret_identity, rf_error **err);

/* The same, but also takes the identity of another node in `cluster.nodes`, without the keys that are that node's
 * alone. Pure. */
int rf_identity_parse_for(const char *text, const rf_profile *profile, json_t **ret_identity, rf_error **err);

/* Writes its files below `state`, over those that are there, and says whether all are there. Repeatable; a kill leaves some of them, each whole. */
int rf_identity_write(const json_t *identity, const char *state, rf_error **err);
bool rf_identity_written(const json_t *identity, const char *state);
