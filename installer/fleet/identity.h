/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the admin's key and signs with it. */
#pragma once

#include "installer/fleet/inventory.h"

/* Signs the list of requests with fleet->identity. Without one, it takes the key in the SSH agent, in ~/.ssh/id_* or in
 * the SSH configuration that most nodes list for an admin. The caller frees the signature. */
char *rf_fleet_sign(const struct rf_fleet *fleet, const char *list, rf_error **err);
