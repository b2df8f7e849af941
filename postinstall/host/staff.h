// SPDX-License-Identifier: GPL-3.0-or-later
/*
 * The Unix accounts of `access.staff`. Cockpit gives each login a shell, so these accounts have no home, no SSH login
 * and no network, and their memory, CPU and processes are limited. Their one privilege is `richtfest as`.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Creates, changes and deletes the accounts, and ends the sessions of those whose rights change. Argument:
 * rf_node_model. */
extern const struct rf_step_ops rf_step_staff;

/* {NAME: a digest of its rights}, for the accounts below `root` and for those of the profile. The caller owns them. */
json_t *rf_staff_present(const char *root);
json_t *rf_staff_wanted(const rf_profile *profile);

/* Ends the sessions of a staff account and deletes it. Does nothing for any other name. */
int rf_staff_delete(rf_runner *runner, const char *root, const char *name, rf_error **err);

/* Gives a staff account this password hash, also in later boot environments. Fails if there is no such account. */
int rf_staff_set_password(rf_runner *runner, const char *root, const char *name, const char *hash, rf_error **err);

/* The stored passwords, as {NAME: {"format", "hash", "version"}}. The caller owns them. */
json_t *rf_staff_passwords(const char *root);

/* Takes those of another member that are newer, for the accounts that exist here. */
int rf_staff_merge_passwords(rf_runner *runner, const char *root, const json_t *records, rf_error **err);
