/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Three members run a monitor and a manager. All functions are repeatable. */
#pragma once

#include "postinstall/ceph/context.h"

/* Records who they are, at first and after a member's removal. Replaces ceph->cluster. */
int rf_ceph_choose_monitors(struct rf_ceph *ceph, rf_error **err);

/* Starts this node's monitor, if it has one or is the founder. Needs no quorum. */
int rf_ceph_start_monitor(struct rf_ceph *ceph, rf_error **err);

/* Fails if this node has a monitor that is not in the quorum. */
int rf_ceph_monitor_is_up(const struct rf_ceph *ceph, rf_error **err);

/* With a quorum: creates and starts this node's monitor and manager, if it is chosen. */
int rf_ceph_join_monitors(const struct rf_ceph *ceph, rf_error **err);
