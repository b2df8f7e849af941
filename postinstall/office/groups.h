/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A domain's groups, through the `account` hook of its controller. The caller owns the results. */
#pragma once

#include "postinstall/model/node.h"

/* {"groups": [{name, members, built_in, used_by}]}; `used_by` has the guests whose settings name the group,
 * also by a name that it no longer has. */
json_t *rf_groups_list(const struct rf_node_guest *controller, rf_error **err);

/* Whether the domain has a file server. */
bool rf_groups_open_drives(const struct rf_node_guest *controller);

/* Each returns {name, members, built_in}. Adding creates a missing group, and says so in "created". Removing no users
 * deletes the group ("deleted") unless it has members or the profile uses it. A "note" names the users who were no
 * members, and "unchanged" says that none was. */
typedef json_t *rf_group_change(const struct rf_node_guest *controller, const char *name, const json_t *users,
                                rf_error **err);
rf_group_change rf_group_add, rf_group_remove;
