/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the application release that `guest upgrade` installs if the administrator names none. */
#pragma once

#include "postinstall/model/node.h"

/* The release that the node's ISO pins for the guest's recipe, as {"url", "sha256", "version", "mirrors"}; NULL if
 * there is none. The caller owns it. */
json_t *rf_upgrade_pinned(const struct rf_node_guest *guest);

struct rf_upgrade_scope {
    bool same_major; /* stay with the guest's major version */
    bool no_apps;
};

/*
 * The publisher's latest signed release for a guest that has `installed` ({"version", "apps": {NAME: VERSION}}), with
 * newer releases of its apps as "apps". It has the guest's major version, or the next one if the ISO pins that.
 * If the publisher is unreachable the pins are used, and *ret_caveat says so; also if the ISO is further ahead.
 * NULL: a release was refused.
 * The caller owns both.
 */
json_t *rf_upgrade_latest(const struct rf_node_guest *guest, const json_t *installed, struct rf_upgrade_scope scope,
                          char **ret_caveat, rf_error **err);
