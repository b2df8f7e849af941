/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns the differences between a disk and its copy into frames. */
#pragma once

#include "postinstall/replication/link.h"

/* Set all but `done`. */
struct rf_delta {
    struct rf_link *link;
    struct rf_step_env *env;
    uint64_t done, total; /* bytes of the changed extents, or of the disks, for the progress */
};

/* Sends the extents of the disk `index`. */
int rf_delta_send_extents(struct rf_delta *delta, rf_nbd *nbd, unsigned index, const struct rf_extents *extents,
                          rf_error **err);

/* Sends the blocks whose hashes differ from the standby's. Both nodes read all their data. */
int rf_delta_send_differences(struct rf_delta *delta, rf_nbd *nbd, unsigned index, rf_error **err);
