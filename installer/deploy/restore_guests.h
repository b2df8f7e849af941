/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The installer's part in restoring guests: it proves that their backups exist, and the first boot fetches them. */
#pragma once

#include "installer/deploy/deploy.h"

/* If the profile has `backup`: opens the repository with the keys in *deploy->identity, and requires a backup of
 * every guest that this node would create. Adds the VPN peers of the identity's newest backup.
 * A cluster's founder places all guests instead, after rf_recover_prepare. Writes to no disk. */
int rf_restore_guests_verify(struct rf_step_env *env, const rf_deploy *deploy, rf_error **err);

/* Marks those guests, or the cluster's recovery, below `state`. */
int rf_restore_guests_mark(const rf_deploy *deploy, const char *state, rf_error **err);
