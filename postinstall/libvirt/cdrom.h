/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CD drive of a guest into which an administrator inserts ISOs. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"

/* Adds the drive to a domain's devices. A NULL `iso` leaves it empty. */
void rf_cdrom_add(xmlNode *devices, const char *iso);

/* Puts `iso` into the drive, or ejects the medium for NULL, both now and for later starts. Succeeds if the domain is
 * not defined yet. */
int rf_cdrom_change(rf_libvirt *libvirt, const char *name, const char *iso, rf_error **err);
