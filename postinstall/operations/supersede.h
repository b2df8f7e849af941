/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The check before a restore or import gives a guest other disks: does newer data exist that would be given up? */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/newest.h"

#define RF_DISCARD_NEWER "discard-newer" /* the flag that goes on anyway */

struct rf_supersession {
    const char *what;          /* the new disks, as in "backup 1a2b3c4d" */
    const char *lineage;       /* theirs; NULL if they have none yet */
    struct rf_version version; /* theirs; a time of 0 if it is unknown */
    bool discard_newer;
    time_t file_time; /* of an import's boot disk, which has no later writes; 0 for a restore */
    const char *file; /* that disk, or NULL */
    bool scheduled;   /* by a recovery, which has chosen between backups and copies already; only the pools are left */
};

/* Refuses (RF_BAD_MACHINE) if the guest's disks cannot be kept in a readable form, or if a newer copy, or before
 * an import a newer backup, has what they lack. With `discard_newer` it prints what is given up instead. */
int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_supersession *supersession, rf_error **err);

/* Whether all of the guest's disks are on this node and, unless `lineage` is NULL, of that lineage. Only then do they
 * have everything that a copy or backup of it has. Those of a replicated guest must also be intact. */
bool rf_guest_has_disks_of(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage);

/* False if the guest may have failed over without this node's knowledge. Asks the other members. */
bool rf_guest_surely_here(rf_runner *runner, const struct rf_node_guest *guest);

/* The fork after `latest` for disks of `lineage`, with the data of the time `from`, in place of lost, damaged or other
 * ones. It begins a term if that lineage comes from a host that may live on, and the guest is surely here. */
struct rf_fork rf_guest_next_fork(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage,
                                  struct rf_fork latest, time_t from);
