/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which images the node's virtual machines use, including those that Richtfest does not manage. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <jansson.h>

/* Removes from the array `paths` each image that a domain or its snapshot has as a drive or backing file, or that a
 * process on any node has locked. The images must be in an available pool. Fails if a backing chain is unreadable. */
int rf_images_remove_attached(rf_libvirt *libvirt, json_t *paths, rf_error **err);

/* Removes the drives that the definition (postinstall/libvirt/definition.h) of another node's guest names, and their
 * backing files as far as this node can follow them. */
void rf_images_remove_defined(const json_t *definition, json_t *paths);
