/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a damaged qcow2 image has lost reads as zeroes, so it must never replace a backup, an export or a copy. These
 * checks read an image's tables; damage within the guest's data is not detected.
 *
 * The tables cannot be checked while the guest runs. A finding is therefore kept as a mark on the image file.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Fails if the image does not open, is flagged corrupt or has inconsistent tables. Nobody may be writing to it. */
int rf_image_require_intact(rf_runner *runner, const char *path, rf_error **err);

/* Whether that check finds damage. Of an image `in_use`, only the header and the mark are read. */
bool rf_image_damaged(rf_runner *runner, const char *path, bool in_use);

/* Whether the images of guest `name` exist, are intact, and have not been repaired or replaced within the present
 * epoch. Without the guest's claim, another operation's writes can be taken for damage, which costs a full backup. */
bool rf_images_complete(const rf_node_model *model, rf_runner *runner, const char *name);

/* Fails if one of the guest's existing images is damaged, and renews the marks if the guest is off. The caller keeps
 * it from starting. Returns 1, or 0 if the guest runs on a deleted file, which cannot be checked. */
int rf_damage_find(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* The same, returning 0. Call it before any write, which can hide a truncation. After a repair or replacement, it makes
 * the next backup and transfer read all data, and begins a new epoch of the guest's lineage. */
int rf_damage_check(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* Runs that check only if a disk was found damaged, missing or replaced. Call it before the guest leaves its images. */
int rf_damage_check_if_suspect(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* A sentence with the remedy if one of the guest's images is marked, or it no longer has a deleted file that it ran
 * on; otherwise NULL. The caller frees it. */
char *rf_damage_marked(const rf_node_model *model, const char *name);

/* Fails with that sentence. */
int rf_damage_refuse_marked(const rf_node_model *model, const char *name, rf_error **err);
