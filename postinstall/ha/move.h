/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Pacemaker's and DRBD's part in moving a replicated guest. The caller migrates the guest between the two calls: if
 * Pacemaker did, a failed migration would restart the guest.
 */
#pragma once

#include "postinstall/ha/context.h"

/* On the source, once guests.NAME.move is recorded. Fails unless the guest is protected and `target` has its other
 * replica. Afterwards Pacemaker leaves the guest alone, and its disk is writable on both nodes. */
int rf_ha_move_begin(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *target,
                     rf_error **err);

/* On any member, after success or failure; repeatable. `host` has the guest, and the other node no QEMU for it.
 * Demotes the other node and hands the guest back to Pacemaker, which starts it if it is off. */
int rf_ha_move_end(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *host, rf_error **err);
