/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest's UEFI variables and TPM in an export: "crm.firmware/nvram.raw" and "crm.firmware/tpm/" beside "crm.qcow2".
 * The variables are raw, because an imported qcow2 file could name any file of the node as its backing file.
 */
#pragma once

#include "postinstall/libvirt/firmware.h"
#include "postinstall/model/node.h"

/* Replaces the directory beside `disk`, the exported boot disk of guest `name`. Returns 1 if the guest has a TPM that
 * was left out, else 0. */
int rf_exported_firmware_write(rf_runner *runner, const rf_node_model *model, const char *name, const char *disk,
                               bool with_tpm, rf_error **err);

/* The same with the state that is stored in `from`. */
int rf_exported_firmware_copy(rf_runner *runner, const struct rf_firmware *from, const char *disk, rf_error **err);

/* The parts beside `disk` that the guest can use, in firmware.h's form; empty if there are none. The caller owns it. */
json_t *rf_exported_firmware_read(const struct rf_node_guest *guest, const char *disk, rf_error **err);

/* Gives them to a guest that is not running. Repeatable. */
int rf_exported_firmware_install(rf_runner *runner, const struct rf_node_guest *guest, const json_t *state,
                                 rf_error **err);
