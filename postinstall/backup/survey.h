/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares the repository with this node's records, so that `status` reports only backups that exist. */
#pragma once

#include "postinstall/backup/job.h"

/* Fails for a repository in a directory on the node's own file systems. One that an earlier release created there
 * keeps working, unless its path has been seen on other storage. */
int rf_survey_check_storage(const rf_node_model *model, rf_error **err);

/* Lists the snapshots (see rf_restic_snapshots) and records the findings, or the failure. */
json_t *rf_survey_take(const struct rf_backup *backup, enum rf_backup_access access, rf_error **err);

/* Whether the last survey is an hour old, has failed or concerns another repository. */
bool rf_survey_due(const rf_node_model *model);

/* The findings about the profile's repository, all optional: {"time", "error", "on_node", "append_only", "future":
 * [ID], "lost": {JOB: the latest vanished snapshot, or true}, "conflicts": {GUEST: LINEAGE}, "newest": {GUEST: the
 * newest snapshot ever listed}, "unreadable": [ID], "misdated": {ID that was ever in the future: true}, "damaged"}. The caller owns them; never NULL. */
json_t *rf_survey_findings(const rf_node_model *model);

/* rf_job_record without a success that concerns a vanished snapshot, another repository or another lineage;
 * "outdated" is true in its place. */
json_t *rf_survey_record(const rf_node_model *model, struct rf_job job);

/* Those of the `missing` snapshots of a series that cannot have expired, given the `managed` ones that are left and
 * who prunes the repository. The caller owns the array. */
json_t *rf_survey_vanished_early(struct rf_retention keep, enum rf_prune prune, const json_t *managed, json_t *missing);

/* The findings about `backup.copy`, all optional: {"seen": {JOB: [{"id", "time"}]}, "lost": {JOB: true}, "damaged",
 * "repair_tried", "part", "read"}. The caller owns them; never NULL. Only the copy job saves them, under its lock. */
json_t *rf_survey_copy_findings(const rf_node_model *model);
int rf_survey_copy_save(const rf_node_model *model, json_t *findings, rf_error **err);

/* Clears "lost" of the first repository. */
int rf_survey_accept_loss(const rf_node_model *model, rf_error **err);

/* Sets and clears the finding "damaged": data in the repository is missing or unreadable. If only the check of
 * one `part` has found that, the finding "part" names it. */
void rf_survey_note_damage(const rf_node_model *model, const char *part);
int rf_survey_forget_damage(const rf_node_model *model, rf_error **err);
