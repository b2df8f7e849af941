/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The disks that an operation puts aside. A set has one name, GUEST.before-[CAUSE-]STAMP, and the files of an export:
 * STEM.qcow2, STEM.disk2.qcow2 and so on, each in the pool that it was in, and beside the boot disk its lineage, UEFI
 * variables and TPM state. `guest recover` and `guest import` bring the same guest back from it.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/libvirt/firmware.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"

#include <limits.h>

enum rf_kept_cause {
    RF_KEPT_FAILOVER, /* a former host's disks */
    RF_KEPT_COPY,     /* a standby's copy that would have been overwritten */
    RF_KEPT_MOVE,     /* what had arrived when the source of a move was lost */
    RF_KEPT_REPLACED, /* by a command that the administrator gave for that purpose */
    RF_KEPT_ANY,
};

#define RF_KEPT_UNVERIFIED "unverified-" /* begins the stamp of disks that may be incomplete */

struct rf_kept {
    const rf_node_model *model;
    const char *name;
    char stem[NAME_MAX + 1];
};

/* A set with this stamp, or with the present time. They borrow `model` and `name`. */
struct rf_kept rf_kept_named(const rf_node_model *model, const char *name, enum rf_kept_cause cause, const char *stamp);
struct rf_kept rf_kept_new(const rf_node_model *model, const char *name, enum rf_kept_cause cause);

/* The path of its disk `index` in the directory of the file `beside`. The caller frees it. */
char *rf_kept_path(const struct rf_kept *set, const char *beside, size_t index);

/* Gives the set the guest's present lineage, UEFI variables and TPM state, beside its boot disk `boot`. Call it before
 * the domain is undefined. A failure is only a warning, because a damaged guest must remain replaceable. An import
 * takes the disks for the state of the time `dated`, unless that is 0. */
void rf_kept_describe(const struct rf_kept *set, const char *boot, time_t dated);

/* The same with those of a copy. */
int rf_kept_describe_as(const struct rf_kept *set, const char *boot, const struct rf_lineage *lineage,
                        const struct rf_firmware *firmware, rf_error **err);

enum rf_kept_order {
    RF_KEPT_BOOT_FIRST, /* a kill leaves no guest that starts with some of its disks */
    RF_KEPT_BOOT_LAST,  /* a kill leaves the boot disk, by which the next run finds the rest */
    RF_KEPT_LINKED,     /* the disks keep their names too, and the set is in the main pool */
};

/* Makes those images of `disks` that exist the set's, and returns their new paths as an array that the caller owns.
 * After a failure, some may have been renamed. */
json_t *rf_kept_store(const struct rf_kept *set, const struct rf_guest_disks *disks, enum rf_kept_order order,
                      rf_error **err);

/* Gives the set's images the names of `disks` again, where possible. */
void rf_kept_bring_back(const struct rf_kept *set, const struct rf_guest_disks *disks);

/* Records the pools of a guest that is imported. Unrecorded images that are in the way become a kept set. */
int rf_kept_make_way(const struct rf_node_guest *guest, rf_error **err);

/* Deletes the set whose stem is "NAME.ID" from the available pools. Returns its paths, as an array that the caller
 * owns; fails if there is none. */
json_t *rf_kept_delete(const char *root, const char *name, const char *id, rf_error **err);

/* The kept images in the available pools, of guest `name` or with NULL of all, as an array that the caller owns. */
json_t *rf_kept_list(const char *root, const char *name, enum rf_kept_cause cause);

/* Those of all guests as {PATH: the time of its last write}. The caller owns it. */
json_t *rf_kept_times(const char *root);

/* What the file name of an image says. */
struct rf_image_name {
    char guest[NAME_MAX + 1];
    char stem[NAME_MAX + 1]; /* without the disk's number; equal within a set */
    size_t index;
    bool kept;
    enum rf_kept_cause cause; /* if it is kept */
};

/* False unless the file is named like a guest's image or a kept one. Pure. */
bool rf_image_name_parse(const char *path, struct rf_image_name *ret_name);

/* If `directory` has an export of guest `name` from another or an unknown lineage or epoch, or with more than `disks`
 * disks, renames it like a kept set and warns. */
int rf_kept_export(const rf_node_model *model, const char *name, const char *directory, size_t disks, rf_error **err);
