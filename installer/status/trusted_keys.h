/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Where SSH keys work on a node. The stored profile is not enough: a run may have failed, and admins add keys by hand. */
#pragma once

#include "postinstall/model/node.h"

#define RF_KEY_OF_ADMIN "node.admins"
#define RF_KEY_OF_SIGNER "updates.signers"

/* [{"key": FINGERPRINT, "name": ACCOUNT or null, "where": one of the above}]. The caller owns the array. */
json_t *rf_profile_keys(const rf_profile *profile);

/* {"keys": those, and the ones in sshd's files, open sessions and guests; "unknown": [why further keys may work];
 * "disabled": the keys of locked accounts and earlier profiles; "former": rf_admins_former;
 * "members": [{"node"}] of its cluster; "readers": rf_password_readers;
 * "own_repository": whether it is a member whose backup repository is not the cluster's}. The caller owns it. */
json_t *rf_trusted_keys(const rf_node_model *model);

/* The entries of its "keys" that belong to neither a current admin nor a cluster member. Each has "key" and "where".
 * The caller owns the array. */
json_t *rf_keys_without_admin(const json_t *trusted);
