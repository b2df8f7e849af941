/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Domains without a stored definition, for looking into backups and for trials. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"

/* Creates the domain paused. libvirt destroys it when the connection closes, so also after a kill. */
int rf_transient_create(rf_libvirt *libvirt, const xmlDoc *domain, rf_error **err);

/* The same, but it lasts until it is powered off. */
int rf_transient_create_lasting(rf_libvirt *libvirt, const xmlDoc *domain, rf_error **err);

/* Plugs a device into the running domain. */
int rf_transient_attach(rf_libvirt *libvirt, const char *name, const xmlDoc *device, rf_error **err);
