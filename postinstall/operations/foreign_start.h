/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The decision on a start that does not come from Richtfest: virsh, Cockpit, or libvirt's autostart. */
#pragma once

#include "postinstall/model/node.h"

/* Fails, with the remedy, unless the guest may start on this node now. Only reads files, because libvirt waits for the
 * answer and would deadlock. */
int rf_foreign_start_check(const rf_node_model *model, const char *name, rf_error **err);
