/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Backups in `status`. */
#pragma once

#include "postinstall/model/node.h"

/* The member "backup" of `status --json`, which the caller owns; NULL if the profile has no backups:
 * {"repository", "healthy", "key_exported", "jobs": [{"id", "kind", "guest", "title", "running", "overdue", …}]} with
 * "success", "failure" and "skipped" as in rf_survey_record, "problems" (see rf_backup_problems), "read_only", and
 * "append_only" and "error" as in rf_survey_findings. "restores" is rf_live_status. Contacts nothing. */
json_t *rf_backup_status(const rf_node_model *model);

/* The same for people; "" for NULL. The caller frees it. */
char *rf_backup_status_text(const json_t *status);
