/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A recipe's image on the node. Images that the installation did not need arrive after the first boot. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Exists beside the images while some are still to be imported; holds the SHA-256 of their ISO's root. */
#define RF_IMAGES_PENDING ".pending"

/* Returns the path of the image of the guest's recipe, which the caller frees. If the image is missing, waits for a
 * pending import; if it is still missing, returns NULL with an error that names the remedy. */
char *rf_base_image_require(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);
