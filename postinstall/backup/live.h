/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Live restores as other processes see them. RF_LIVE_UNIT serves and fills the disks of all guests (see pull.h). */
#pragma once

#include "postinstall/backup/context.h"

#define RF_LIVE_UNIT "richtfest-restore.service"
/* {"uptime", "guests": {NAME: as in rf_live_status}}. systemd removes it when the unit ends. */
#define RF_LIVE_PROGRESS "/run/richtfest-backup/_live/progress.json"

/* The node's copy of a backup's manifest, with which its guest starts while the repository is unreachable. The caller
 * frees it. */
char *rf_live_manifest_path(const rf_node_model *model, const char *snapshot);

/* Whether any guest of this node is being restored live. */
bool rf_live_any(const rf_node_model *model);

/* [{"guest", "snapshot", "done", "total" (bytes), "seconds_left", "problem", "cause", "lost": [SEGMENT]}], of which
 * only the first two are always there. The caller owns it; NULL if there is no live restore. */
json_t *rf_live_status(const rf_node_model *model);

/* The same for people. */
void rf_live_status_text(char **text, const json_t *restores);

/* Gives up the segments that are reported as lost: they read as zeroes from now on. Prints each range. */
int rf_live_accept_loss(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* Starts the unit and waits until it serves the guest's disks. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_live_restore;
