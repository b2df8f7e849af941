/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changes a running uplink, and restores the previous files if the gateway is lost. The previous files are saved in a
 * journal first. richtfest-uplink.service restores a journal that outlives the change: after a kill or a power cut.
 */
#pragma once

#include "base/core/lock.h"
#include "postinstall/uplink/uplink_activate.h"

/* Waits until no other process is changing the uplink. */
int rf_uplink_lock(const rf_node_model *node, struct rf_lock *ret_lock, rf_error **err);

/* Activates `files`, selecting a NIC if needed. Every new static gateway must answer, and so must every address family
 * that worked before and is still enabled; otherwise the change is rolled back: RF_BAD_MACHINE. Needs the lock. */
int rf_uplink_change(rf_runner *runner, const rf_node_model *node, struct rf_uplink_files *files, rf_error **err);

/* Rolls back an interrupted change: 1 if there was one, else 0; or -1. Needs the lock. */
int rf_uplink_recover(rf_runner *runner, const rf_node_model *node, rf_error **err);
