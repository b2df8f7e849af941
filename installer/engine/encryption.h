/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The encrypted array of a running node: unlocking it, and what `richtfest status` says of it. */
#pragma once

#include "base/core/json.h"
#include "raid/disk/layout.h"
#include "raid/disk/steps.h"

/* The layout of the node's disks that are there, with the encryption that the array's header says, whatever the profile does; NULL and no error where nothing is
 * encrypted. The caller frees it. */
int rf_encryption_layout(const rf_profile *profile, const rf_machine *machine, rf_layout **ret_layout, rf_error **err);

/* Opens the array, by `key` or (NULL) by what needs no person, mounts the guests' volume, and lets the node's run begin anew, so that guests that waited come
 * up. What is open is mounted all the same; where that is done, too, nothing is. Why it failed is kept for rf_encryption_json. Repeatable; blocks for up to some minutes.
 * RF_FAILED where the node's secrets are not all mounted then (rf_private_missing): the guests' disks are not, either, and no guest starts. */
int rf_encryption_unlock(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err);

/* Did that fail in this boot, and has nothing opened it since? `sysroot` is "" but in tests. */
bool rf_encryption_locked(const char *sysroot);

/* {"unlock": "tpm2", "open": true, "private": "mounted", "missing": PATH or null, "keys": ["tpm2", "recovery"], "why": TEXT or null}: what the profile says ("none":
 * nothing, which is wrong), what is, the volume with the node's own secrets (base/core/private.h: "mounted", "missing", "none"), the first place that it or a folder of it
 * is missing at, which keys the header has, and why it could not be opened. NULL where nothing is encrypted. The caller owns it. */
json_t *rf_encryption_json(rf_runner *runner, const rf_layout *layout);

/* Does nothing wait for it? Also where there is none (NULL, or null). Pure. */
bool rf_encryption_well(const json_t *encryption);

/* The same for people: a line, or what to do; "" for NULL and null. The caller frees it. Pure. */
char *rf_encryption_text(const json_t *encryption);
