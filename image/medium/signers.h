/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Allowed signers and profile signatures, in the formats of `ssh-keygen -Y` (ssh-keygen(1), ALLOWED SIGNERS). */
#pragma once

#include "base/core/json.h"

#define RF_SIGNATURE_NAMESPACE "richtfest"
#define RF_SIGNATURE_SUFFIX ".sig"
#define RF_SIGNATURE_BEGIN "-----BEGIN SSH SIGNATURE-----"
#define RF_SIGNATURE_MAX (16U << 10)
#define RF_SIGN_COMMAND "ssh-keygen -Y sign -n " RF_SIGNATURE_NAMESPACE " -f KEY PROFILE"

/* Converts an allowed signers file, or a list of public keys, into allowed signers without comments. The caller frees
 * *ret_signers. RF_USAGE if a line is invalid or there is no key. Pure. */
int rf_signers_parse(const char *text, char **ret_signers, rf_error **err);

/* The keys' fingerprints as a JSON array, which the caller owns. `signers` comes from rf_signers_parse. */
json_t *rf_signers_fingerprints(const char *signers);

/* Checks that one of `signers` has signed exactly these bytes. `signature` may be NULL, which is a failure.
 * RF_BAD_PROFILE with the reason if not. The caller frees *ret_key, the signing key's fingerprint; ret_key may be NULL. */
int rf_signers_verify(const char *signers, const char *text, size_t size, const char *signature, char **ret_key,
                      rf_error **err);

/* Each kind has its own namespace, so that no signature is valid for another. */
struct rf_signed_kind {
    const char *noun, *space, *command; /* which creates such a signature */
    enum rf_code code;                  /* of a refusal */
};
extern const struct rf_signed_kind rf_signed_profile, rf_signed_iso, rf_signed_request;

/* rf_signers_verify for any kind. */
int rf_signers_verify_as(const struct rf_signed_kind *kind, const char *signers, const char *text, size_t size,
                         const char *signature, char **ret_key, rf_error **err);

/* Allowed signers from a profile's public keys. The caller frees them. */
char *rf_signers_of_keys(char *const *keys, size_t count);

/* `key` is the file of a private key, or of a public one that the agent holds. May ask for a passphrase. The caller
 * frees the signature. */
char *rf_signers_sign(const struct rf_signed_kind *kind, const char *key, const char *text, rf_error **err);

/* The fingerprint of the key that has signed `text`, whoever owns it. The caller frees it. */
char *rf_signers_identify(const struct rf_signed_kind *kind, const char *text, const char *signature, rf_error **err);
