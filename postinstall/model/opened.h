/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest by name, resolved once: what the profile, the location record and the bundle say of it. */
#pragma once

#include "postinstall/model/disks.h"

typedef struct rf_opened {
    const rf_node_model *model;
    const char *name;
    bool listed;                       /* the profile has it */
    const struct rf_node_guest *guest; /* if it is not listed, this has only a node and a name, and no recipe */
    struct rf_guest_disks disks;
    struct rf_guest_entry entry;
    /* private */
    struct rf_guest asked;
    struct rf_node_guest unlisted;
} rf_opened;

/* Never fails, and touches no pool that may hang. It is a snapshot: open the guest after its claim, and again after
 * its disks have changed pools. Borrows both arguments. */
rf_opened *rf_guest_open(const rf_node_model *model, const char *name);

void rf_opened_free(rf_opened *opened);
RF_GUARD(rf_opened, rf_opened_free);
#define rf_autoopened RF_CLEANUP(rf_guard_rf_opened)
