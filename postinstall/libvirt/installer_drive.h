/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CD drive of a guest that installs itself from an ISO. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"

/* Adds the drive to a domain's devices. A NULL `iso` leaves it empty. */
void rf_installer_drive_add(xmlNode *devices, const char *iso);

/* Ejects `iso` if the running domain has it inserted, so that no reboot can start the installer again. */
int rf_installer_drive_eject(virDomainPtr domain, const char *iso, rf_error **err);
