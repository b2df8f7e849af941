/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Bringing a guest back to a snapshot, and with it what the node believes of it, and its clock. For a command, not for the plan. */
#pragma once

#include "postinstall/model/node.h"

/*
 * Back to the snapshot (`snapshot` NULL: the newest one), whose name goes to *ret_snapshot. What the node has told a guest that is in use since then
 * the guest no longer knows: it is forgotten here, so that the next apply tells it again; a member gets a new one-time password, and a directory's
 * members are enrolled anew. A running guest gets the time of this node by its agent, for which it waits up to `patience` seconds. *ret_words, lines for
 * people, says what is to be done yet; the caller frees both, which are NULL after a failure. A kill in the middle leaves a guest
 * that is told more than it needs. Repeatable.
 */
int rf_guest_rollback(const rf_node_model *model, const char *name, const char *snapshot, unsigned patience,
                      char **ret_snapshot, char **ret_words, rf_error **err);

/* Takes the snapshot that undoes a rollback (see rf_snapshot_undo), and leaves the guest paused for the rollback that
 * must follow. The caller frees its name. */
char *rf_guest_save_present(const rf_node_model *model, const char *name, const char *target, rf_error **err);

struct rf_rollback_request {
    const char *snapshot; /* NULL: that of an unfinished rollback or upgrade, or else the newest */
    unsigned patience;
    bool discard_newer; /* go on if the present state cannot be saved */
};

/* The same after a snapshot of the present state, under the guest's claim. *ret_words also gives the snapshot's age. A
 * failure or kill while the disks are reverted leaves an operation record. */
int rf_guest_rollback_undoable(const rf_node_model *model, const char *name, const struct rf_rollback_request *request,
                               char **ret_snapshot, char **ret_words, rf_error **err);

/* Forgets the changes that the guest has received, gives it a new generation ID and marks it for its `after_restore`
 * hook, because its disk is an older one now. Repeatable. */
int rf_guest_forget_changes(const struct rf_node_guest *guest, rf_error **err);
