/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Disks may replace their copy, and a copy its disks, only if they can be read. These checks read the images' qcow2
 * tables, so damage within the guest's data is not detected.
 */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Fails if the image does not open, is marked as corrupt or has inconsistent tables. Nobody may be writing to it. */
int rf_image_require_intact(rf_runner *runner, const char *path, rf_error **err);

/* The same for all images of this node's copy with this point. */
int rf_copy_require_intact(const rf_node_model *model, rf_runner *runner, const json_t *point, rf_error **err);

/* The same for all disks of guest `name`. While it runs, only their headers are checked. */
int rf_images_require_intact(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);
