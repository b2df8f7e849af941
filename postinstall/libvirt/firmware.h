/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest's firmware state: its UEFI variables and its TPM. In memory and between nodes it is
 *   {"nvram": BASE64, "tpm": {"tpm2/tpm2-00.permall": BASE64}}
 * where either key may be absent. It contains the TPM's keys. All functions may be repeated.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/libvirt/libvirt.h"

#include <jansson.h>

/* Where the state or a copy of it is stored. NULL: the guest has no such part. */
struct rf_firmware {
    char *nvram; /* a file */
    char *tpm;   /* a directory */
};

/* Frees both paths. */
void rf_firmware_clear(struct rf_firmware *place);
#define rf_autofirmware RF_CLEANUP(rf_firmware_clear)

/* Where libvirt keeps the state of the domain that `xml` defines. `xml` may be NULL. */
struct rf_firmware rf_firmware_of_xml(const char *root, const char *xml);

/* Where libvirt keeps it for a domain whose variables have the suffix "qcow2" or "fd". */
struct rf_firmware rf_firmware_named(const char *root, const char *name, const char *uuid, const char *suffix);

/* The state at one instant, even while a guest changes it. Omits the parts that do not exist. The caller owns it. */
json_t *rf_firmware_read(const struct rf_firmware *place, rf_error **err);

/* The same for the domain `name`, including the writes that its QEMU still caches. */
json_t *rf_firmware_capture(rf_libvirt *libvirt, const char *name, const struct rf_firmware *place, rf_error **err);

/* Replaces the parts that both `state` and `place` have. Equal files stay untouched, so that a copy among the cluster's
 * shared files causes no new bundle. No guest may be running from `place`. */
int rf_firmware_write(const json_t *state, const struct rf_firmware *place, rf_error **err);

/* Reads, then writes. */
int rf_firmware_copy(const struct rf_firmware *from, const struct rf_firmware *to, rf_error **err);

/* Removes the internal snapshots of the variables, for a guest whose disks have lost theirs: QEMU would refuse to use
 * their names again. No guest may be running from `place`. */
int rf_firmware_drop_snapshots(rf_runner *runner, const struct rf_firmware *place, rf_error **err);

/* Deletes both parts. */
int rf_firmware_remove(const struct rf_firmware *place, rf_error **err);
