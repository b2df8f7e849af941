/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The claim that every operation on a guest takes first. postinstall/model/operation.h says who gets it. A claim is a
 * lock that ends with its process; what outlasts that is in postinstall/model/operation_record.h.
 *
 * Take the node lock before a claim, and never wait for a claim without a limit while holding it.
 */
#pragma once

#include "base/core/json.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/model/operation.h"

#define RF_CLAIMS_DIR RF_RUN_DIR "/guest"

struct rf_obstacle {
    enum rf_verdict verdict;
    enum rf_operation operation; /* that is in the way */
    char *reason;                /* a sentence with the remedy; NULL for RF_VERDICT_RUN */
};

/* The strictest verdict on `operation` now, apart from the guest's placement. Only reads files. */
struct rf_obstacle rf_claim_obstacle(const rf_node_model *model, const char *name, enum rf_operation operation);
void rf_obstacle_clear(struct rf_obstacle *obstacle);
#define rf_autoobstacle RF_CLEANUP(rf_obstacle_clear)

/* Returns 1 with the claim, or 0 if the operation would have to wait or preempt. Fails if the table refuses it, or
 * the guest's placement does; that is read anew once the claim is held. */
int rf_guest_claim_try(const rf_node_model *model, const char *name, enum rf_operation operation,
                       struct rf_lock *ret_claim, rf_error **err);

/* Waits until no running operation makes `operation` wait, and preempts a transfer. Fails after `seconds` unless that
 * is 0. The holder is named in a note to `env`, or with NULL on standard error. */
int rf_claim_await(const rf_node_model *model, const char *name, enum rf_operation operation, unsigned seconds,
                   struct rf_step_env *env, rf_error **err);

/* Both, until it has the claim or is refused. */
int rf_guest_claim(const rf_node_model *model, const char *name, enum rf_operation operation, struct rf_lock *ret_claim,
                   rf_error **err);

/* Guards for the steps of `apply`, whose argument is the guest. They wait for ten minutes at most. */
int rf_claim_for_change(struct rf_step_env *env, const void *guest, struct rf_lock *ret_claim, rf_error **err);
int rf_claim_for_start(struct rf_step_env *env, const void *guest, struct rf_lock *ret_claim, rf_error **err);

/* The process that runs the operation, which the caller frees; NULL if none does. */
char *rf_claim_holder(const rf_node_model *model, const char *name, enum rf_operation operation);

/* For the running `operation`: a process that waits for it with this verdict, which the caller frees; or NULL. */
char *rf_claim_waiter(const rf_node_model *model, const char *name, enum rf_operation operation,
                      enum rf_verdict verdict);

/* The guest's record if its operation no longer runs; otherwise NULL. The caller owns it. */
json_t *rf_claim_interrupted(const rf_node_model *model, const char *name);

/* Fails with the remedy if an interrupted operation excludes `operation`. For callers that hold another claim. */
int rf_claim_refuse_interrupted(const rf_node_model *model, const char *name, enum rf_operation operation,
                                rf_error **err);
