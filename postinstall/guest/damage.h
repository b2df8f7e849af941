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

/* Fails if a disk of guest `name` is missing or damaged. Changes nothing. Without the guest's claim, another
 * operation's writes can make it fail in error. */
int rf_images_require_intact(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* Fails if one of the guest's existing images is damaged, and renews the marks if the guest is off. The caller keeps
 * it from starting. Call it before any write, which can hide a truncation. After a repair, it makes the next backup and
 * transfer read all data, and begins a new epoch of the guest's lineage. */
int rf_damage_check(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* A sentence with the remedy if one of the guest's images is marked, or it no longer has a deleted file that it ran
 * on; otherwise NULL. The caller frees it. */
char *rf_damage_marked(const rf_node_model *model, const char *name);

/* Fails with that sentence. */
int rf_damage_refuse_marked(const rf_node_model *model, const char *name, rf_error **err);
