/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What this node may do with a guest. On a standalone node every guest is RF_GUEST_HERE. */
#pragma once

#include "postinstall/model/node.h"

enum rf_placement {
    RF_GUEST_HERE,        /* this node creates, defines, starts and monitors it */
    RF_GUEST_ELSEWHERE,   /* placed on another node */
    RF_GUEST_MOVING,      /* only the move, or its recovery, may start or define it */
    RF_GUEST_HA,          /* only Pacemaker may start it */
    RF_GUEST_UNCONFIRMED, /* recorded here, but no majority has confirmed that since this node booted */
    RF_GUEST_LOST,        /* placed here, but its disk was on a node that has been rebuilt or removed */
};

/* The placement in the model's snapshot, of a guest of the profile or by name. Pure. */
enum rf_placement rf_guest_placement(const struct rf_node_guest *guest);
enum rf_placement rf_placement_of(const rf_node_model *model, const char *name);

/* "here", "elsewhere", "moving", "ha", "unconfirmed" or "lost". */
const char *rf_placement_name(enum rf_placement placement);

/* Why this node does not run the guest, and the remedy. NULL for RF_GUEST_HERE; the caller frees it. */
char *rf_placement_reason(const rf_node_model *model, const char *name);

/* Fails with that reason if the guest's placement is in `refused`, a set of RF_PLACEMENT bits. */
#define RF_PLACEMENT(placement) (1U << (placement))
#define RF_PLACEMENT_AWAY (RF_PLACEMENT(RF_GUEST_ELSEWHERE) | RF_PLACEMENT(RF_GUEST_MOVING))
#define RF_PLACEMENT_UNSURE (RF_PLACEMENT_AWAY | RF_PLACEMENT(RF_GUEST_UNCONFIRMED))
int rf_placement_refuse(const rf_node_model *model, const char *name, unsigned refused, rf_error **err);

/* The same by the stored bundle, read now. */
int rf_placement_refuse_now(const rf_node_model *model, const char *name, unsigned refused, rf_error **err);

/* Fails unless the stored bundle, read now, records the guest as RF_GUEST_HERE. Call it immediately before creating
 * or starting a guest: a plan may be hours old. */
int rf_guest_require_here(const struct rf_node_guest *guest, rf_error **err);
