/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A restic repository. Every function needs restic 0.17.1 or later, whose exit statuses name the cause. */
#pragma once

#include "base/run/child.h"
#include "profiles/schema/profile.h"

#define RF_RESTIC_TAG "richtfest" /* of all our snapshots */
#define RF_RESTIC_LOCKED 11       /* exit status */
#define RF_RESTIC_WAIT "--retry-lock=2h"
#define RF_RESTIC_READ_ONLY "the profile has `backup.read_only: true`, so this node does not write to the repository"

typedef struct rf_restic rf_restic;

/* The profile's repository, with the password and credentials in the directory `keys`. `cache` is a directory, or
 * NULL for none. Contacts nothing. With `backup.read_only`, every command that could write is refused. */
rf_restic *rf_restic_new(const rf_profile *profile, const char *keys, const char *cache, rf_error **err);

/* The same for `backup.copy`, with the first repository as the source of `restic copy`. */
rf_restic *rf_restic_new_copy(const rf_profile *profile, const char *keys, const char *cache, rf_error **err);
void rf_restic_free(rf_restic *restic);
RF_GUARD(rf_restic, rf_restic_free);
#define rf_autorestic RF_CLEANUP(rf_guard_rf_restic)

/* A duplicate whose restic has more threads, for writing to a FUSE file system. The caller frees it. */
rf_restic *rf_restic_for_bulk(const rf_restic *restic);

/* Starts restic with these arguments. `cwd` and `stream` are those of rf_child_command. */
int rf_restic_start(const rf_restic *restic, const char *const *arguments, const char *cwd, bool stream,
                    struct rf_child *ret_child, rf_error **err);

/* Whether it has found the repository full, which it would retry for a quarter of an hour. */
bool rf_restic_full(const struct rf_child *child);

/* Waits for its end. Any status but 0 is an error with the cause and a remedy. */
int rf_restic_finish(const rf_restic *restic, struct rf_child *child, rf_error **err);

/* Both at once. *ret_out (optional) is the standard output, which the caller frees. */
int rf_restic_run(const rf_restic *restic, const char *const *arguments, char **ret_out, rf_error **err);

/* {"id", "repository" (its address)}, which the caller owns. */
json_t *rf_restic_identity(const rf_restic *restic, rf_error **err);

/* Replaces this process with restic; returns only on failure. */
int rf_restic_exec(const rf_restic *restic, const char *const *arguments, rf_error **err);

/* Whether its requests have failed several times, and an error with the cause that its messages name. */
bool rf_restic_struggles(const struct rf_child *child);
int rf_restic_explain(const rf_restic *restic, const struct rf_child *child, rf_error **err);

/* Removes the locks of killed processes, and returns whether that worked. Gives up soon. */
bool rf_restic_unlock(const rf_restic *restic);

/* Our snapshots, oldest first, as an array of {"id", "time" (Unix), "guest" or "node", "address", "lineage", "by" (the
 * node that wrote it), "cluster", "epoch", "term", "original" (its id before restic rewrote it), "size"} that the
 * caller owns.
 * Gives up soon on an unreachable server. With `create`, a missing repository is initialized. */
json_t *rf_restic_snapshots(const rf_restic *restic, bool create, rf_error **err);

/* The same, and appends the ids of the snapshot files that restic cannot read to the array `unreadable`. */
json_t *rf_restic_survey(const rf_restic *restic, bool create, json_t *unreadable, rf_error **err);

/* The same from the output of `restic snapshots --json`; NULL if that is not an array. Pure. */
json_t *rf_restic_snapshots_parse(const char *text);
