/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What libvirt stores about a guest, in a form that another node can restore:
 *   {"format": 1, "domain": XML, "snapshots": [{"xml": XML, "current": BOOL}]}, parents before children.
 * The guest record is a directory with that document (definition.json) and the firmware state (nvram, tpm/).
 * No function here touches a disk, and all may be repeated.
 */
#pragma once

#include "postinstall/libvirt/firmware.h"

#include <jansson.h>

/* The caller owns the result, which may hold a console password. */
json_t *rf_definition_read(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Defines the domain and replaces its snapshot metadata. A running transient domain becomes persistent. */
int rf_definition_write(rf_libvirt *libvirt, const json_t *definition, rf_error **err);

/* Removes the snapshot metadata, with which libvirt refuses a migration. */
int rf_definition_forget_snapshots(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Undefines the domain if it is defined, and keeps its UEFI variables and TPM. */
int rf_definition_forget(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Whether libvirt confirms that the domain `name` has this UUID. */
bool rf_definition_has_uuid(rf_libvirt *libvirt, const char *name, const char *uuid);

/* Where the definition's domain has its UEFI variables and TPM on this node. `definition` may be NULL. */
struct rf_firmware rf_definition_firmware(const char *root, const json_t *definition);

/* The snapshots' names, separated by commas, or NULL; the expendable ones only if `automatic`. The caller frees the
 * text. */
char *rf_definition_snapshots(const json_t *definition, bool automatic);

/* Stores the record of a guest, which may be running, in `directory`. Leaves unchanged files untouched. */
int rf_definition_save_in(rf_libvirt *libvirt, const char *root, const char *name, const char *directory,
                          rf_error **err);

/* Defines the guest from the record in `directory`, with a CPU and machine type that this node can run. Installs the
 * firmware state too, unless the domain is active. */
int rf_definition_restore_from(rf_libvirt *libvirt, const char *root, const char *name, const char *directory,
                               rf_error **err);

/* The definition in the guest's state directory below `root`, which the caller owns; NULL without one. */
json_t *rf_definition_stored(const char *root, const char *name);

/* Save to and restore from that directory, which the cluster shares. */
int rf_definition_save(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err);
int rf_definition_restore(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err);
