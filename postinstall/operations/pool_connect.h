/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Connecting a network pool of the profile. */
#pragma once

#include "base/run/step.h"
#include "profiles/schema/profile.h"

/* Connects the pool, and creates it on empty storage if the node has never had it. With `adopt`, it takes the storage
 * from another node or installation. Repeatable. */
int rf_pool_connect(const rf_profile *profile, const struct rf_pool *pool, bool adopt, rf_error **err);

/* Stores the password for the pool's present server and user; that of a shared pool on all members. */
int rf_pool_login(const struct rf_pool *pool, const char *password, rf_error **err);

/* Unmounts a pool of any kind, and removes its record, links and password. Its volumes stay active. */
int rf_pool_forget(const char *name, rf_error **err);

/* Adds the step pool/NAME for each network pool, in a lane of its own. `facts` are those of rf_pool_facts, or NULL. */
void rf_pool_connect_steps(const rf_profile *profile, const json_t *facts, rf_plan *plan);
