/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What commands on an installed node begin with: its profile, and its guests as the profile wants them. */
#pragma once

#include "base/core/lock.h"
#include "postinstall/model/node.h"
#include "postinstall/model/operation.h"

struct rf_on_node {
    rf_profile *profile;
    rf_node_model *model; /* connects to libvirt when it is first asked */
    struct rf_lock lock;  /* of a command that changes something */
    struct rf_lock claim; /* of an operation on a guest */
};

/* RF_FAILED for anybody else, who would be told of files that can't be read, or that nothing is there. */
int rf_as_root(rf_error **err);

/* RF_BAD_MACHINE where this is no node, RF_FAILED for who is not root. */
int rf_node_check(rf_error **err);

/* What can be understood of its profile (rf_profile_glean), for what must work whatever is wrong with the rest: after a step back to an older root, or with a recipe
 * that is gone, disks are opened and their failures reported all the same. `problems` gets what could not. RF_BAD_MACHINE where this is no node, RF_BAD_PROFILE
 * where the profile does not even say its id. The caller owns *ret_profile. */
int rf_node_profile(rf_profile **ret_profile, rf_problems *problems, rf_error **err);

/* `ret_node` is all zero before. Reads RF_STATE_PROFILE. RF_BAD_MACHINE where this is no node, RF_BAD_PROFILE with every problem where the profile does not fit this
 * program, RF_FAILED while the node's secrets are locked (base/core/private.h). */
int rf_on_node_open(struct rf_on_node *ret_node, rf_error **err);

/* The same, locked or not, for who says so. */
int rf_on_node_look(struct rf_on_node *ret_node, rf_error **err);

/* The same with those guests only that can be understood, for who looks after them while something is wrong with another one. RF_BAD_PROFILE where it is the node's own part
 * that is wrong. */
int rf_on_node_open_partly(struct rf_on_node *ret_node, rf_error **err);

/* The same for a command that changes guests, `what` ("richtfest guest delete"): waits first until it is the only one (installer/run/node_lock.h),
 * then reads. Closing lets the next one on. */
int rf_on_node_open_alone(struct rf_on_node *ret_node, const char *what, rf_error **err);

/* The same for an operation on the guest `name`, with its claim (postinstall/model/claim.h). While that is awaited, the
 * node lock is free. */
int rf_on_node_claim(struct rf_on_node *ret_node, const char *name, enum rf_operation operation, rf_error **err);

/* The same without the node lock, for an operation that only reads the guest. */
int rf_on_node_claim_reading(struct rf_on_node *ret_node, const char *name, enum rf_operation operation,
                             rf_error **err);

/* Frees it and lets go of the lock; may be repeated. */
void rf_on_node_close(struct rf_on_node *node);
#define rf_autoonnode RF_CLEANUP(rf_on_node_close)

/* The model of `profile` with this node's CPU, recorded addresses and cluster; NULL if the profile has problems. */
rf_node_model *rf_on_node_model(const rf_profile *profile, rf_problems *problems);
