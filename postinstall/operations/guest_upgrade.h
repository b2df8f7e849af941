/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Upgrades a guest's packages and application between a snapshot and its recipe's probes. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/operations/upgrade_release.h"
#include "postinstall/probe/agent.h"

#define RF_UPGRADE_PROGRAM "/usr/lib/richtfest/guest-upgrade"
#define RF_UPGRADE_CHANGE "upgrade" /* ends the name of its snapshot */

struct rf_guest_upgrade {
    const struct rf_node_guest *guest;
    rf_agent *agent;
    /* Of the application: {"url", "sha256", "version" (optional)}; or {"debian": {"version", "codename"}}; or NULL. */
    const json_t *release;
    bool latest; /* `release` is the pin; prefer the publisher's latest release if the recipe follows it */
    struct rf_upgrade_scope scope; /* with `latest` */
    bool reboot;                   /* if the upgrade requires it */
    unsigned seconds;              /* for the reboot, and again for the probes */
};

/*
 * Returns 1 if there was nothing to install.
 * The caller holds the node lock and the guest's claim. RF_BAD_MACHINE: the guest cannot be upgraded, and nothing was
 * changed. RF_FAILED: the error says whether the guest was rolled back. After a kill the guest finishes the upgrade,
 * unchecked, and an operation record stays. *ret_caveat (the caller frees it) is set if the latest release is unknown.
 */
int rf_guest_upgrade(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, char **ret_caveat,
                     rf_error **err);
