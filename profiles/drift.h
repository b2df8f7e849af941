/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares profiles by digests of their keys, so that `status` reveals drift but no setting. */
#pragma once

#include "base/core/digest.h"
#include "profiles/schema/profile.h"

/* {"node.admins": DIGEST, "guests": DIGEST, …} for the first two levels. Comments, layout, quoting and the order of
 * keys do not count. The caller owns it. */
json_t *rf_drift_digests(const rf_profile *profile);

/* A digest of the keys that a cluster does not share. */
void rf_drift_own_digest(const rf_profile *profile, char ret_hex[RF_SHA256_HEX]);

enum rf_drift_scope {
    RF_DRIFT_ALL,
    RF_DRIFT_MEMBER, /* shared sections that `wanted` omits come from the cluster */
    RF_DRIFT_SHARED, /* `wanted` is another member's profile */
};

/* The keys that differ, as an array that the caller owns. */
json_t *rf_drift(const json_t *wanted, const json_t *stored, enum rf_drift_scope scope);

/* Whether a cluster may share this key among its members. */
bool rf_drift_is_shared(const char *key);

/* The digests of a cluster member's file, and of its stored profile. */
struct rf_drift_member {
    const json_t *wanted, *stored;
};

/* Whether applying the first member's value of `key` would replace another value that the second one's file sets. */
bool rf_drift_contested(const char *key, struct rf_drift_member one, struct rf_drift_member other);
