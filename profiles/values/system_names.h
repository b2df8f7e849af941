/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The accounts and groups that Debian and the packages of the node and the shipped guests create. */
#pragma once

/* Whether no admin has ever been allowed this name. */
bool rf_is_system_account(const char *name);

/* Whether it is the name of any system account or group. useradd(8) fails on both, because it gives each user a
 * group of the same name. */
bool rf_is_system_name(const char *name);
