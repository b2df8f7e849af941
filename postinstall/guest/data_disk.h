/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest's disks after the boot disk. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Creates the missing data disks empty and grows those that are smaller than the profile says. A missing disk that the
 * guest's definition has was in use, and is never recreated. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_data_disks;

/* Fails if the guest has a data disk that its profile does not list, which would drop out of backups and moves. */
int rf_data_disks_listed(const struct rf_node_guest *guest, rf_error **err);

/* Whether a data disk that the profile no longer lists is still recorded in a pool. Reads no pool. */
bool rf_data_disks_left_profile(const struct rf_node_guest *guest);

/* Forgets the pool of each such disk that was detached and deleted, and that no snapshot includes. The caller holds the guest's claim. */
int rf_data_disks_forget_removed(const struct rf_node_guest *guest, rf_error **err);

/* The same as a step. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_removed_disks;

/* The index of the disk whose number is `text`; NULL is the boot disk. False if no disk can have that number. */
bool rf_disk_index_parse(const char *text, size_t *ret_index);

/* Writes and flushes an empty qcow2 image. */
int rf_disk_create_empty(rf_runner *runner, const char *path, uint64_t bytes, rf_error **err);
