/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * By what a person knows the node at the first login: its SSH host keys, made where it is installed. The console shows their fingerprints, and the
 * installer's last report has the keys themselves.
 */
#pragma once

#include <jansson.h>

#define RF_HOST_KEY_TYPES                                                                                              \
    "ed25519", "ecdsa" /* as ssh-keygen(1) names them; the one that ssh(1) asks for first is the first */

/* The public keys in the subvolume `state`, which is mounted at `state`: ["ssh-ed25519 AAAA…", …]. Files that hold none are left out. */
json_t *rf_host_keys_read(const char *state);

/* "SSH host key SHA256:… (ssh-ed25519)", a line each, the last without its end; NULL where there are none. The caller frees it. */
char *rf_host_keys_text(const json_t *keys);
