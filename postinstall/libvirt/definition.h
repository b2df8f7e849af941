/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What libvirt stores about a guest, in a form that another node can restore:
 *   {"format": 1, "domain": XML, "snapshots": [{"xml": XML, "current": BOOL}]}, parents before children.
 * No function here touches a disk, and all may be repeated.
 */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <jansson.h>
#include <stdbool.h>

/* The caller owns the result, which may hold a console password. */
json_t *rf_definition_read(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Defines the domain and replaces its snapshot metadata. A running transient domain becomes persistent. */
int rf_definition_write(rf_libvirt *libvirt, const json_t *definition, rf_error **err);

/* Removes the snapshot metadata, with which libvirt refuses a migration. */
int rf_definition_forget_snapshots(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Undefines the domain if it is defined, and keeps its UEFI variables and TPM. */
int rf_definition_forget(rf_libvirt *libvirt, const char *name, rf_error **err);

/* The path of the UEFI variables, or NULL. The caller frees it. */
char *rf_definition_nvram(const json_t *definition);

/* The snapshots' names, separated by commas, or NULL; those that Richtfest took only if `automatic`. The caller frees
 * the text. */
char *rf_definition_snapshots(const json_t *definition, bool automatic);

/* Stores the definition and the UEFI variables among the guest's records below `root`, which the cluster shares. */
int rf_definition_save(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err);

/* Defines the guest from these records. The UEFI variables of an active domain are left alone. */
int rf_definition_restore(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err);

/* Restores only the UEFI variables: their file must exist before the guest migrates to this node. */
int rf_definition_restore_nvram(const char *root, const char *name, rf_error **err);
