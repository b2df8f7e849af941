/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The URLs that the installer derives from a profile URL. */
#pragma once

#include "raid/inventory/machine.h"

/* Replaces {mac}, {serial} and {uuid} with the machine's values, percent-encoded. {mac} belongs to the NIC with the
 * default route in machine->network, or else to the first NIC with a link. RF_BAD_MACHINE if the machine lacks a value
 * that the URL needs. The caller frees *ret_url. Pure. */
int rf_source_url_expand(const char *url, const rf_machine *machine, char **ret_url, rf_error **err);

/* The URL of the profile's signature: ".sig" is appended to the path. The caller frees it. Pure. */
char *rf_source_url_signature(const char *url);
