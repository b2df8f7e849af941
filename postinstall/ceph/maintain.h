/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the nodes' Ceph available while members leave. Each function does nothing if the cluster runs no Ceph. */
#pragma once

#include "postinstall/ceph/context.h"

/* Whether this node has started Ceph since its boot. */
bool rf_ceph_started(void);

/* RF_BAD_MACHINE with the cause, unless all monitors and OSDs run, and all data has its three copies. */
int rf_ceph_require_clean(const rf_profile *profile, rf_error **err);

/* The same, and Ceph confirms that this node's OSDs may stop. */
int rf_ceph_may_leave(const rf_profile *profile, rf_error **err);

/* Sets or clears `noout` for this node, so that a reboot moves no data. */
int rf_ceph_hold(const rf_profile *profile, bool hold, rf_error **err);

/* Moves the data off a member that is about to be removed. RF_BAD_MACHINE if Ceph cannot do without it, or not yet. */
int rf_ceph_drain(const rf_profile *profile, const char *member, rf_error **err);

/* Removes the monitors of former members. Marks their OSDs out, and those of this node's replaced disks, and purges
 * them once Ceph has their data elsewhere. */
int rf_ceph_remove_former(const rf_profile *profile, rf_error **err);
