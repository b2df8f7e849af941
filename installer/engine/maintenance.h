/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Updates behind a snapshot, and the checks before a reboot. */
#pragma once

#include "installer/engine/leave.h"

struct rf_maintenance {
    const rf_profile *profile;
    struct rf_step_env env;
    json_t *record;        /* postinstall/update/record.h; changes are saved before anything that may not return */
    struct rf_leave leave; /* with the node lock, held */
    bool may_leave;        /* by hand or in the window: the cluster stack may be stopped for its updates */
};

static inline void rf_maintenance_clear(struct rf_maintenance *run)
{
    rf_leave_clear(&run->leave);
}
#define rf_automaintenance RF_CLEANUP(rf_maintenance_clear)

/* RF_BAD_MACHINE from the functions below means "not now": a later run may succeed. */

/* Installs the pending updates, if there are any, and checks the node. Returns how many were installed, or -1. If the
 * node cannot leave the cluster for the stack's packages, the others are installed before that is reported. */
int rf_maintenance_update(struct rf_maintenance *run, rf_error **err);

/* Fails unless the node can reboot safely, and leaves the cluster. Only `by_hand` may the reboot complete a switch of
 * boot environments. */
int rf_maintenance_prepare_reboot(struct rf_maintenance *run, bool by_hand, rf_error **err);

/* The running kernel's boot ID; the caller frees it. */
char *rf_boot_id(void);

/* Only fetches the package lists, and records what is pending. */
int rf_maintenance_check(struct rf_maintenance *run, rf_error **err);
