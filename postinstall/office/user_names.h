/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Renaming and retiring users. The node records the change before the controller makes it, so an interrupted or undone
 * one is finished like any revocation. Both can be repeated with the previous name. */
#pragma once

#include "postinstall/model/node.h"

/* Returns {"name", "previous", "manual": [what is left to do]}, which the caller owns. */
json_t *rf_user_rename(const struct rf_node_guest *controller, const char *name, const char *to, rf_error **err);

/* Disables the user, revokes the keys of the user's VPN peers and frees the name. `heir` gets the files, and may be
 * NULL. `cancel` drops the unfinished handover of a retired user. Returns the same plus "id", "heir" and "peers". The
 * account may have been deleted. */
json_t *rf_user_retire(const struct rf_node_guest *controller, const char *name, const char *heir, bool cancel,
                       rf_error **err);
