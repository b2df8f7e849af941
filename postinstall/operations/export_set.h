/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The files of an export replace those of the last one as a set. They gather in the directory NAME.pending, which
 * appears only once it is complete, and is emptied afterwards. So a kill leaves the old set or all of the new one.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

struct rf_export_set {
    const char *name, *directory;
    const char *definition; /* the domain's XML */
    char *const *disks;     /* written and flushed, in `directory`; the boot disk first */
    size_t count;
    bool with_tpm;
    time_t taken; /* the disks have no later writes */
};

/* Adds the lineage, definition and firmware state to the disks, and gives all their final names. Returns 1 if the guest
 * has a TPM that was left out, else 0. */
int rf_export_set_publish(rf_runner *runner, const rf_node_model *model, const struct rf_export_set *set,
                          rf_error **err);

/* Completes the set that a killed export has left pending, and deletes one that it had not finished gathering. */
int rf_export_set_recover(const char *directory, const char *name, rf_error **err);

/* Fails, with the remedy, if the boot disk `disk` belongs to an export whose replacement was interrupted. */
int rf_export_set_refuse_mixed(const char *disk, rf_error **err);

/* Fails if `directory` is one of those in the pool that the node itself manages. */
int rf_export_set_check_directory(const rf_node_model *model, const char *directory, rf_error **err);
