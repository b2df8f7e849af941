/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Configuring the running Pacemaker through its command-line tools. */
#pragma once

#include "base/run/command.h"
#include "postinstall/cluster/pacemaker_state.h"
#include "postinstall/ha/cib.h"

/* Merges a fragment of the configuration section into the CIB, atomically. */
int rf_pacemaker_merge(rf_runner *runner, const xmlDoc *fragment, rf_error **err);

/* Adds a constraint; fails if its id exists. Removing one that does not exist succeeds. */
int rf_pacemaker_add_constraint(rf_runner *runner, const xmlDoc *constraint, rf_error **err);
int rf_pacemaker_remove_constraint(rf_runner *runner, const char *id, rf_error **err);

/* Sets a resource's target role to Stopped and waits until it is. */
int rf_pacemaker_stop(rf_runner *runner, const char *id, rf_error **err);

/* Stops and removes all objects of a volume. */
int rf_pacemaker_remove(rf_runner *runner, const char *volume, rf_error **err);

/* Deletes a guest's resources and constraints without stopping them first. */
int rf_pacemaker_delete(rf_runner *runner, const char *volume, rf_error **err);
