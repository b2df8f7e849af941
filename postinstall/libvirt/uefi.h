/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The UEFI of a guest: the firmware, which all share, and the guest's own variables. They are a qcow2, because libvirt takes a snapshot inside the
 * disk only where the variables can have one as well; the firmware that it would choose by itself comes with raw ones.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

/* Was the guest made with raw variables, by an earlier version? Then it keeps them, and has no snapshots. */
bool rf_uefi_raw(const struct rf_node_guest *guest);

/* Names both in the domain's <os>. */
void rf_uefi_add(xmlNode *os, const struct rf_node_guest *guest);

/* Makes the variables as the firmware has them at first, where there are none yet. May be repeated; a kill leaves ".NAME.new" at most. */
int rf_uefi_make(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err);

/* The same with boot entries for common loaders, because an export lacks those of the old hypervisor. */
int rf_uefi_make_for_import(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err);

/* 1 if the guest trusts Microsoft's certificates of 2023, 0 if not, -1 without Secure Boot or readable variables. */
int rf_uefi_has_keys(const struct rf_node_guest *guest);

/* Adds them, atomically and repeatably. The guest must be off. */
int rf_uefi_enroll_keys(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err);
