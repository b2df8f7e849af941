/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * RSA signatures (PKCS #1 v1.5) over a file's SHA-512, as Nextcloud makes them. Such a signature contains the checksum,
 * so it is verified without the file; whoever downloads the file compares it with that checksum.
 */
#pragma once

#include "base/core/digest.h"

/* The checksum that `signature` (base64, or NULL) vouches for, if the public key in the PEM file made it.
 * RF_BAD_MACHINE: it is missing or invalid. */
int rf_signed_checksum(const char *key_file, const char *signature, char ret_hex[RF_SHA512_HEX], rf_error **err);

/* RF_BAD_MACHINE unless the authority, whose public key is in that PEM file, has signed the CRL `list`. */
int rf_revocation_list_check(const char *authority_file, const char *list, rf_error **err);

struct rf_code_signer {
    const char *authority_file;  /* the issuer's public key, PEM */
    const char *revocation_list; /* the issuer's CRL, PEM text; NULL: not checked */
    const char *certificate;     /* PEM text, or NULL */
    const char *name;            /* the common name that it must have */
};

/* The same for a signer whose certificate the authority has issued and not revoked. Like Nextcloud, this ignores the
 * dates in certificate and list. */
int rf_certified_checksum(const struct rf_code_signer *signer, const char *signature, char ret_hex[RF_SHA512_HEX],
                          rf_error **err);
