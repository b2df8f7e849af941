/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * DRBD's fence-peer handler. A primary that loses its peer freezes all writes until the handler has made sure that the
 * peer, which is about to become stale, cannot be promoted.
 */
#pragma once

#include "base/run/command.h"

struct rf_fence {
    const char *guest, *volume;
    unsigned minor;
    const char *self, *peer;
};

/* The exit statuses that DRBD understands. */
enum rf_fence_result {
    RF_FENCE_UNDECIDED = 1, /* the link is back, or writes stay frozen */
    RF_FENCE_PEER_BARRED = 4,
    RF_FENCE_LOST = 6, /* the peer has barred this node first */
    RF_FENCE_PEER_DOWN = 7,
};

/* Blocks until Pacemaker has confirmed one of the outcomes. */
enum rf_fence_result rf_fence_peer(rf_runner *runner, const struct rf_fence *fence);

/* Lets the peer be promoted again, if this node barred it and both replicas are in sync. */
int rf_unfence_peer(rf_runner *runner, const struct rf_fence *fence, rf_error **err);
