/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares a node's audit log with what the workstation has seen of it. Root on a node can recompute the chain and
 * acknowledge gaps, so the workstation reads the whole log and keeps its own record. */
#pragma once

#include "installer/fleet/task.h"
#include "installer/run/audit_chain.h"

struct rf_audit_check {
    struct rf_audit_chain chain;
    json_t *record; /* of the last check, or NULL */
    size_t found;   /* bytes up to the end of the entry that was the last one then; 0 if it is missing */
    json_int_t first_time;
    struct rf_audit_link last; /* after the last entry */
    size_t last_bytes;
};

/* Makes the task's output go to the check, which keeps `limit` entries. */
void rf_audit_check_open(struct rf_audit_check *check, const struct rf_fleet *fleet, struct rf_fleet_task *task,
                         size_t limit);

/* Fails the task if the log has a new gap or was rewritten, unless `acknowledge`. Otherwise updates the record. Returns
 * a warning about what it could not compare, or NULL. The caller frees it. */
char *rf_audit_check_finish(struct rf_audit_check *check, const struct rf_fleet *fleet, struct rf_fleet_task *task,
                            bool acknowledge);

void rf_audit_check_clear(struct rf_audit_check *check);
