/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The admins' accounts in a root that does not run: made by the installer already, so that people get in whatever fails on the node later. */
#pragma once

#include "base/run/command.h"
#include "profiles/schema/profile.h"

/* Has each admin of the profile a line in /etc/passwd below `root`? Reads only. */
bool rf_accounts_exist(const char *root, const rf_profile *profile);

/* Makes those that have none, with their homes. Blocks. useradd(8) writes six files one after the other and flushes nothing of the home: a kill may
 * leave an account that counts as made and lacks some of that. So a new root gets them before it is flushed and named. */
int rf_accounts_make(rf_runner *runner, const char *root, const rf_profile *profile, rf_error **err);
