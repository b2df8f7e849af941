/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Guests that write to other files than their images: to the overlays of a snapshot, or to a deleted file. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

/* Marks the first disk of a domain's XML so that Cockpit takes internal snapshots. Returns whether that changed it. */
bool rf_overlay_prevent_in(xmlNode *domain);

/* Fails, with the remedy, if guest `name` has such a snapshot, uses another file in place of an image, or was
 * renamed in libvirt. */
int rf_overlay_refuse(const rf_node_model *model, const char *name, rf_error **err);

/* Fails, with the remedy, if the running guest writes to an image that was deleted or renamed, and records it. Backups
 * and transfers can still read it; whatever stops the guest, or reads the file by its name, must not go on. */
int rf_overlay_refuse_deleted(const rf_node_model *model, const char *name, rf_error **err);

/* A descriptor, which the caller closes, of the deleted file that the guest runs on as this disk; otherwise -1. */
int rf_overlay_open_deleted(const rf_node_model *model, const char *name, size_t index);
