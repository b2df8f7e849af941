/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Validates what the installer presents to the profile server. No error message contains any of it. */
#pragma once

#include "base/core/error.h"

/* Extracts a bearer token from a file's text. Free *ret_token with rf_free_secret. RF_USAGE if it is not one word. */
int rf_token_parse(const char *text, char **ret_token, rf_error **err);

/* Combines a PEM certificate chain and its unencrypted PEM key, which may be in the same text, into one PEM text. Free
 * *ret_pem with rf_free_secret. RF_USAGE if either is missing, they do not match or the certificate has expired. */
int rf_client_identity_parse(const char *certificates, const char *key, char **ret_pem, rf_error **err);
