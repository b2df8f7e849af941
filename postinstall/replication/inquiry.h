/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the members tell each other about a guest's copies, outside of transfers. A former standby may still have one. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/node.h"

/* Each takes {"guest"}. */
#define RF_COPY_POINT_VERB "copy-point"   /* → {"point"} of rf_copy_examine */
#define RF_COPY_SOURCE_VERB "copy-source" /* → the fork, "lineage" if the disks are intact, "copied" (was sent) */
#define RF_COPY_KEPT_VERB "copy-kept"     /* for all guests → {"paths", "times"} of kept disks, {"copies"} by name */
#define RF_COPY_LOST_VERB "copy-lost"     /* from the standby */
#define RF_COPY_DROP_VERB "copy-drop"     /* from the host: a member other than the standby deletes its copy */

/* The point of this node's copy, with "damaged" or "changed" if it is; NULL if there is none. The caller owns it. */
json_t *rf_copy_examine(const struct rf_node_guest *guest, rf_runner *runner);

/* The guest's copies on all members, as {NODE: point, or null if the guest is replicated and the member does not
 * answer}. The caller owns it. If `answers` (of rf_rpc_all) is given, only the members that answered are asked. */
json_t *rf_copies_locate(const struct rf_node_guest *guest, rf_runner *runner, const json_t *answers);

/* Whether `node` answers and has a copy that is at least as new as `point`, and not of a later epoch than `known`.
 * A later one may have begun without the writes of `point`. */
bool rf_copy_replaced_on(const rf_cluster *cluster, rf_runner *runner, const char *node, const json_t *point,
                         struct rf_fork known);

/* Refuses (RF_BAD_MACHINE) if `node` has a copy whose disks are missing or damaged on their host. */
int rf_copies_check_removal(const rf_node_model *model, rf_runner *runner, const char *node, rf_error **err);

/* On the host: deletes the copies of all members that answer, except the standby's. */
int rf_copies_drop_others(const struct rf_node_guest *guest, rf_runner *runner, rf_error **err);

/* On a standby that has no copy and is not receiving one: tells the host. The next call repeats a failed attempt. */
void rf_copy_report_missing(const struct rf_node_guest *guest, rf_runner *runner);

/* The paths of the disks that `node` keeps aside, as an array that the caller owns; NULL if it does not answer. */
json_t *rf_copies_kept_on(const rf_cluster *cluster, rf_runner *runner, const char *node);

/* Whether the guest's host answers that it has intact disks of it, and their lineage. */
bool rf_copy_host_has_disks(const struct rf_node_guest *guest, rf_runner *runner, struct rf_lineage *ret_lineage);
