/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A snapshot or saved memory may include a drive of the first boot whose file is deleted: the seed, the artefacts or
 * the installer. QEMU loads that state only with the same devices, so it gets an empty file instead. */
#pragma once

#include "postinstall/model/node.h"

/* Creates an empty file for each such drive in `xml`, the definition with which guest `name` is about to start.
 * libvirt's hook removes them again. Does nothing for a guest that is not provisioned, which needs the real files. */
int rf_empty_drives_create(const rf_node_model *model, const char *name, const char *xml, rf_error **err);
