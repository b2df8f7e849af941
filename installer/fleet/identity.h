/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the admin's key and signs with it. */
#pragma once

#include "installer/fleet/inventory.h"

/* Signs the list of requests with the key in the file `identity`. Without one, it takes the key in the SSH agent or in
 * ~/.ssh/id_* that most nodes list for an admin. The caller frees the signature. */
char *rf_fleet_sign(const struct rf_fleet *fleet, const char *identity, const char *list, rf_error **err);

/* Whether the row lists an admin's key with this fingerprint. */
bool rf_fleet_row_has_key(const json_t *row, const char *fingerprint);
