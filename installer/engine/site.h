/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Profile and machine together: the plan. Pure: what is planned on a recorded machine is what is planned on the machine.
 * The rooms plan their own parts; this orders them: disks, then the root and the boot loaders, then (on the node) guests.
 */
#pragma once

#include "base/run/step.h"
#include "installer/deploy/deploy.h"
#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

struct rf_site; /* owns what the steps point to */

/* RF_BAD_MACHINE problems (too small, foreign data, …) are added to `problems`, all of them; then *ret_site is NULL. */
int rf_site_new(const rf_profile *profile, const rf_machine *machine, const struct rf_site_options *options,
                struct rf_site **ret_site, rf_problems *problems, rf_error **err);

/* The whole plan, both phases; lives as long as the site. */
const rf_plan *rf_site_plan(const struct rf_site *site);

/* Adds to the steps' titles what only the running guests can tell. The site must be that of this node. */
void rf_site_explain(struct rf_site *site);

/* The phase that `apply` walks on this machine: install in the live system, node on a node. */
enum rf_phase rf_site_phase(const struct rf_site *site);

/* On a node: what is wrong with its disks or its fit, a line each; NULL where nothing is. Borrowed. */
const char *rf_site_disks(const struct rf_site *site);

/* The warnings of the preflight check, a line each; or NULL. Borrowed. */
const char *rf_site_warnings(const struct rf_site *site);

/* On a node: what waits for a person (disks to be brought in, guests that were shut down), a sentence a line; NULL: nothing. Borrowed. */
const char *rf_site_waiting(const struct rf_site *site);

/* The SSH host keys of the node that was installed (installer/system/host_keys.h), once the plan was walked; else NULL. Borrowed. */
json_t *rf_site_host_keys(const struct rf_site *site);

void rf_site_free(struct rf_site *site);

static inline void rf_guard_site(struct rf_site **site)
{
    rf_site_free(*site);
}

#define rf_autosite RF_CLEANUP(rf_guard_site)
