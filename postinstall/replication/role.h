/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Who replicates a guest to whom. The profile asks for it, and the bundle records the node that may have a copy:
 *   guests.NAME.standby = ID
 * After a failover, guests.NAME.stale names the former host until that has put its disks aside.
 * All functions are pure.
 */
#pragma once

#include "postinstall/ha/context.h"
#include "postinstall/model/node.h"

enum rf_copy_role { RF_COPY_NONE, RF_COPY_SOURCE, RF_COPY_STANDBY };

/* The node that should keep the guest's copy; NULL if the guest is not replicated. Never its host. */
const char *rf_copy_standby(const struct rf_node_guest *guest);

/* This node's part in the guest's replication, and the other node; NULL for RF_COPY_NONE. */
enum rf_copy_role rf_copy_role(const struct rf_node_guest *guest);
const char *rf_copy_peer(const struct rf_node_guest *guest);

/* The seconds between two transfers, and the age at which a copy is overdue. */
unsigned rf_copy_interval(const struct rf_node_guest *guest);
unsigned rf_copy_max_age(const struct rf_node_guest *guest);
