/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What belongs to a guest besides its disk: the directory `files` of a backup. */
#pragma once

#include "postinstall/libvirt/firmware.h"
#include "postinstall/model/node.h"

/* Copies regular files and directories, readable by root alone. A missing `from` is fine. */
int rf_records_copy(const char *from, const char *to, rf_error **err);

/* Copies the guest's state, encrypted passwords, UEFI variables, TPM and definition into the new directory `files`. */
int rf_records_collect(const struct rf_node_guest *guest, const char *files, rf_error **err);

/* Replaces the guest's own with those in `files`, except the definition. The guest counts as provisioned throughout.
 * Repeatable. */
int rf_records_install(const struct rf_node_guest *guest, const char *files, rf_error **err);

/* Installs the UEFI variables and TPM in `files` for the domain with this name and UUID. */
int rf_records_install_firmware(const rf_node_model *model, const char *name, const char *uuid, const char *files,
                                rf_error **err);

/* Where they are in `files`, and where that puts them. */
struct rf_firmware rf_records_stored_firmware(const char *files);
struct rf_firmware rf_records_firmware(const rf_node_model *model, const char *name, const char *uuid,
                                       const char *files);

/* For the installer: marks a guest below `state` (RF_STATE_DIR) as provisioned, so that it is never seeded, and as
 * waiting for the backup `snapshot` (as in rf_series_choose; "": the newest). `address` may be NULL. */
int rf_restore_mark(const char *state, const struct rf_guest *guest, const char *address, const char *snapshot,
                    rf_error **err);

/* The guests below `root` that wait so, as an object of name → true that the caller owns. */
json_t *rf_restore_marked(const char *root);
