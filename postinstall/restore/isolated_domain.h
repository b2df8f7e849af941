/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The domain of a guest's temporary copy: the guest's hardware, with nothing that leads to the real one but its disks. */
#pragma once

#include "postinstall/libvirt/xml.h"
#include "postinstall/restore/test_network.h"

/* Its NICs are tap devices for rf_test_network_adopt. The caller owns it, and replaces its disks and UEFI variables. */
xmlDoc *rf_isolated_domain(const struct rf_node_guest *guest, const char *name, const char *uuid,
                           struct rf_test_network *network);

/* Makes its <os> use these UEFI variables if the file exists, and else new ones. */
void rf_isolated_variables(xmlNode *os, const char *path);

/* The log of its console. The caller frees it. */
char *rf_isolated_console(const rf_node_model *model, const char *name);
