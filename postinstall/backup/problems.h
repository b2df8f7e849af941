/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What needs attention about the backups, besides failed and overdue jobs. */
#pragma once

#include "postinstall/backup/job.h"

#include <time.h>

/* An array of {"key", "message", "fails"} that the caller owns, from rf_survey_findings and the job records. Messages
 * hold no figure that changes by itself. */
json_t *rf_backup_problems(const rf_node_model *model, const json_t *findings, time_t now);

/* {"problems"} that outlast the profile's `backup` section, or NULL. The caller owns it. */
json_t *rf_backup_former_status(const rf_node_model *model);
