/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What `guest recover` is to do with one guest. A choice is JSON, because another member may carry it out, and an
 * operation record keeps it:
 *   {"guest", "candidate", "backup"?: the one that completes it, "pool"?, "off"?: the silent host,
 *    "seen": the ids of all candidates at that time}
 */
#pragma once

#include "installer/jobs/recover_steps.h"

struct rf_recover_request {
    const char *use;  /* a candidate's id; NULL: the newest usable one */
    const char *at;   /* selects a backup instead */
    const char *pool; /* for all disks; NULL: where they are */
};

/*
 * Searches, and plans the recovery. Changes nothing. Returns the search's result (postinstall/recovery/search.h) with
 *   "plans": [{"title", "choice", "steps": [text], "doubts": [text], "safe": whether --yes covers it}], "notes",
 * and "refusal" if the proposal cannot be carried out.
 * The first plan is the proposal. If that only restarts the guest on its present disks, further ones return to the
 * newest other data and to the newest backup. The caller owns the result. Fails only for a bad request.
 */
json_t *rf_recover_plan(const struct rf_recovery *recovery, const struct rf_recover_request *request, rf_error **err);

/* The names of the guests that were on `node` and do not run elsewhere yet, as an array that the caller owns. Domain
 * controllers come first. */
json_t *rf_recover_guests_of(const rf_node_model *model, const char *node);
