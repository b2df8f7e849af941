/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Pacemaker's configuration (the CIB), as fragments that are merged into it. The leader maintains the base, and each
 * guest's host the objects of that guest, whose ids all contain the name of its volume. Everything here is pure.
 */
#pragma once

#include "postinstall/cluster/pacemaker_state.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/replica.h"

#define RF_HA_SHUTDOWN_SECONDS 120 /* until a guest that ignores the power button is powered off */

/* Fencing, defaults and the front role. The caller frees each document. */
xmlDoc *rf_cib_base(const rf_cluster *cluster, unsigned wait_seconds);

/* The constraint RF_CIB_HOME, which draws the front role to `node`. */
xmlDoc *rf_cib_front_home(const char *node);

/* A guest, its disk and their constraints. */
xmlDoc *rf_cib_guest(const struct rf_replica *replica);

/* What changes for a live move: two primaries, and the guest is not managed. */
xmlDoc *rf_cib_move(const char *volume, bool two_primaries, bool unmanaged);

/* A constraint that lets only `node` be primary. */
xmlDoc *rf_cib_only_primary(const char *id, const char *volume, const char *node);

/* The resource of a guest in a shared pool. It prefers its recorded host, and avoids drained members. */
xmlDoc *rf_cib_pooled_guest(const rf_cluster *cluster, const struct rf_replica *replica);

/* Its maintenance mode during a move, marked so that an admin's own is told apart. */
xmlDoc *rf_cib_pooled_move(const char *volume, bool moving);
