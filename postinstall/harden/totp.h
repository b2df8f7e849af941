/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The admins' TOTP seeds (RFC 6238), in the users file of pam_oath. `root` is "" on a node. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

/* Like the admins' password hashes, it is readable while encrypted disks are locked. */
#define RF_TOTP_FILE RF_STATE_DIR "/totp/users.oath"

/* The names of the admins and then of the staff; NULL after the last. */
const char *rf_totp_account(const rf_profile *profile, size_t index);

/* Whether exactly those have a seed. */
bool rf_totp_complete(const char *root, const rf_profile *profile);

/* Creates the missing seeds and removes those of former admins. `renew` (may be NULL) gets a new seed too. */
int rf_totp_update(const char *root, const rf_profile *profile, const char *renew, rf_error **err);

/* The otpauth:// URI for an authenticator app; free it with rf_free_secret. NULL and *err if the admin has no seed. */
char *rf_totp_uri(const char *root, const rf_profile *profile, const char *admin, rf_error **err);
