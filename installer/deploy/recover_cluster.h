/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The installer's part in the recovery of a whole cluster (postinstall/cluster/recovery.h).
 *
 * The tickets and the founder's host key derive from the state key on the media and the CA key in the identity. So the
 * nodes agree on them without talking to each other, and whoever had the old cluster's secrets cannot compute them.
 */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

/* Whether this node founds the cluster again: it is the first founder or, if that has left, the first listed node. */
bool rf_recover_founds(const rf_profile *profile);

/* Adds "recovery" to the identity, and on all nodes but the founder "ticket". */
void rf_recover_prepare(const rf_profile *profile, const char *state_key, json_t *identity);

/* On the founder: places a guest on `node`, which becomes a member. Takes ownership of `restore`, which is NULL for a
 * guest without backups; `address` may be NULL. */
void rf_recover_place(const rf_profile *profile, json_t *identity, const char *guest, const char *node,
                      const char *address, json_t *restore);

/* Writes what was added, if anything, below `state` (RF_STATE_DIR). */
int rf_recover_write(const json_t *identity, const char *state, rf_error **err);
