/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whose access was revoked, and when: {CONTROLLER: {USER: {at, disabled, removed, by_profile, id}}}, with user names in
 * lower case. Every entry ends the user's earlier sessions; `disabled` also refuses new ones. `removed` says that the
 * user has left the profile, and `by_profile` that nothing else disabled the account. user_entries.h
 * describes renames. Keys that begin with a slash are changes that only the controller repeats.
 *
 * The list is kept apart from the guests' disks and records, so that no restore undoes it. Every node has a copy, and so
 * have the cluster's bundle and the domain controller. Of two entries for a user, the one with the later `at` counts.
 */
#pragma once

#include "postinstall/model/node.h"

#define RF_REVOCATIONS_SETTING "revocations" /* in the bundle's settings */

/* This node's copy, merged with that of the model's bundle. NULL if it is damaged. The caller owns it. */
json_t *rf_revocations_load(const rf_node_model *model, rf_error **err);

/* The valid entries of `offered` that are newer than those of `known`, in the same shape. The caller owns them. */
json_t *rf_revocations_newer(const json_t *known, const json_t *offered);

/* Adds the newer entries of `offered` to this node's copy. Needs no node lock. Repeatable. */
int rf_revocations_merge(const rf_node_model *model, const json_t *offered, rf_error **err);

/* Stores a new entry, which has the members of `change` and otherwise those of the user's previous entry. */
int rf_revocations_set(const struct rf_node_guest *controller, const char *user, const json_t *change, rf_error **err);

/* Stores `entries`, a changed copy of what rf_revocations_of has `read`, in one step. Fails if another process has
 * since changed one of the same entries. */
int rf_revocations_store(const struct rf_node_guest *controller, const json_t *read, const json_t *entries,
                         rf_error **err);

/* Whether a domain of the profile has disabled the owner of a VPN peer with that `user` and public key; see
 * rf_entries_block. Also true if the list is damaged. */
bool rf_revocations_block(const rf_node_model *model, const char *user, const char *device);

/* The same for the name alone. */
bool rf_revocations_disabled(const rf_node_model *model, const char *user);

/* The list also holds the public keys of lost VPN devices, under a name that no guest can have. */
int rf_revocations_add_key(const rf_node_model *model, const char *key, rf_error **err);
bool rf_revocations_has_key(const rf_node_model *model, const char *key);

/* It also holds when an admin last left, or 0. Every node replaces the generated passwords that are older. */
json_int_t rf_rotation_time(const rf_node_model *model);
int rf_rotation_record(const rf_node_model *model, rf_error **err);

/* The domain controller whose entries the guest's `account` hook receives, which may be the guest itself; or NULL. */
const struct rf_node_guest *rf_revocations_domain(const struct rf_node_guest *guest);

/* Those entries, by user; empty for a guest without a domain or hook. NULL if the list is damaged. */
json_t *rf_revocations_of(const struct rf_node_guest *guest, rf_error **err);

/* Identifies `entries` together with the guest's current disk. The caller frees it. */
char *rf_revocations_stamp(const struct rf_node_guest *guest, const json_t *entries);

/* Records that the hook has applied the entries with that stamp, or why it failed. One of the two is NULL.
 * `handovers` is that member of the hook's reply, or NULL. */
int rf_revocations_record(const struct rf_node_guest *guest, const char *stamp, const char *failure,
                          const json_t *handovers, rf_error **err);

/* Whether there are entries that the guest's disk may lack. */
bool rf_revocations_pending(const struct rf_node_guest *guest);

/* Why the guest had not handed over the files of the user with that GUID at its last reply, or NULL. That does not make
 * it pending. The caller frees it. */
char *rf_revocations_handover(const struct rf_node_guest *guest, const char *id);

/* Why pending entries could not be applied, or NULL. The caller frees it. */
char *rf_revocations_failure(const struct rf_node_guest *guest);
