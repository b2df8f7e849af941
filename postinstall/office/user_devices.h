/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which VPN peers are a person's. A peer names its `user`, and a name that was given up may be a newcomer's by now. */
#pragma once

#include "postinstall/model/node.h"

/* {"peers": [NAME], "spared": [TEXT], "devices", "presumed"} for the person with the name `key` and that `entry`, which
 * may be NULL. A peer with a former name is the person's if its key was recorded as such, or unless the controller
 * reports another account with that name; "spared" explains those that are not. The last two are the entry's next
 * members of those names. The caller owns the result. */
json_t *rf_user_devices(const struct rf_node_guest *controller, const json_t *entry, const char *key);

/* Adds those to a change for rf_entry_change, and to `result`, which may be NULL, a "note" on spared peers. */
void rf_user_devices_record(const json_t *found, json_t *change, json_t *result);
