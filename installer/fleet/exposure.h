/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether a key may still work on a node that has been asked. Whatever is unknown counts as yes. */
#pragma once

#include "installer/fleet/inventory.h"

/* The reasons as printable texts; none if the node vouches for the opposite. `keys` is {FINGERPRINT: true}. Any key of
 * the account `name` counts too; without one, that of the keys' former owner. The caller owns the array. */
json_t *rf_fleet_exposure(const struct rf_fleet_node *node, const json_t *keys, const char *name);

/* NULL unless the node reports this former admin; otherwise whether it has replaced its secrets since. Borrowed. */
const json_t *rf_fleet_former_admin(const struct rf_fleet_node *node, const char *name);

/* Whether the node's stored profile lists this admin. */
bool rf_fleet_has_admin(const struct rf_fleet_node *node, const char *name);

/* Whether a key file of the profile's admin `name` is still installed, or a run or guest has yet to follow. */
bool rf_fleet_removal_pending(const struct rf_fleet_node *node, const char *name);

/* False if the node is known to have `updates.signers` without this key, which may be NULL. */
bool rf_fleet_accepts_signer(const struct rf_fleet_node *node, const char *fingerprint);

/* Whether the node itself reports such a key. */
bool rf_fleet_key_works(const struct rf_fleet_node *node, const json_t *keys, const char *name);

/* Texts about what may be left of an admin's access besides `keys`: keys that belong to no admin, and the old backup
 * password. The caller owns the array. */
json_t *rf_fleet_leftovers(const struct rf_fleet_node *node, const json_t *keys);

/* Whether the node's stored profile gives one of the keys to an admin other than `name`. */
bool rf_fleet_key_reassigned(const struct rf_fleet_node *node, const json_t *keys, const char *name);

/* The former admin whose account this key has opened, or NULL. The text is the node's, and borrowed. */
const char *rf_fleet_former_owner(const struct rf_fleet_node *node, const char *key);
