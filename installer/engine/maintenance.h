/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One run of `richtfest update`: security updates behind a snapshot, then a reboot if one is required and allowed. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "profiles/schema/profile.h"

struct rf_maintenance {
    const rf_profile *profile;
    struct rf_step_env env;
    json_t *record;       /* postinstall/update/record.h; changes are saved before anything that may not return */
    struct rf_lock *lock; /* the node lock, held */
    bool force;           /* ignore the other cluster members */
};

/* RF_BAD_MACHINE from the functions below means "not now": nothing was changed, and a later run may succeed. */

/* Installs the pending updates, if there are any, and checks the node. Returns how many were installed, or -1. */
int rf_maintenance_update(struct rf_maintenance *run, rf_error **err);

/* Fails unless the node can reboot safely. In a cluster, takes the turn and moves its HA guests away. */
int rf_maintenance_prepare_reboot(struct rf_maintenance *run, rf_error **err);

/* Passes the cluster's turn on, if this node has it and has recovered from its update or reboot. */
int rf_maintenance_finish(struct rf_maintenance *run, rf_error **err);

/* The running kernel's boot ID; the caller frees it. */
char *rf_boot_id(void);
