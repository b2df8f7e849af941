/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whether a live restore still fills a guest's disks. Such a disk names its backup as its qcow2 backing file. That
 * header is the only record, so no interruption can make the node's state and the disk disagree.
 */
#pragma once

#include "postinstall/model/node.h"

/* QEMU cannot list this directory, and so finds only the sockets of its own backup. */
#define RF_RESTORING_SOCKETS "/run/richtfest-backup/_live"
#define RF_RESTORING_URL "nbd+unix:///?socket="

/* The socket that serves disk `index` of a backup. The caller frees it. */
char *rf_restoring_socket(const char *snapshot, size_t index);

/* The id of the backup that an image depends on, which the caller frees; NULL if it is complete or missing. */
char *rf_restoring_image(const char *path);
char *rf_restoring_disk(const rf_node_model *model, const char *name, size_t index);

/* The same for any of the guest's disks. */
char *rf_restoring_snapshot(const rf_node_model *model, const char *name);
bool rf_guest_restoring(const struct rf_node_guest *guest);
