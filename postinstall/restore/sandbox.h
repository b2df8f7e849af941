/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Temporary VMs on the disks of backups. Their writes go to nameless overlays, and the node never parses a guest's
 * file system. VMs, mounts and overlays all end with this process.
 */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/libvirt/xml.h"

typedef struct rf_sandbox rf_sandbox;

/* Waits until no other sandbox exists, and mounts the open repository. */
rf_sandbox *rf_sandbox_open(struct rf_backup *backup, rf_error **err);
void rf_sandbox_free(rf_sandbox *sandbox);
RF_GUARD(rf_sandbox, rf_sandbox_free);
#define rf_autosandbox RF_CLEANUP(rf_guard_rf_sandbox)

/* A path within a mounted snapshot. The caller frees it. */
char *rf_sandbox_path(const rf_sandbox *sandbox, const char *snapshot, const char *path);

/* Makes the <disk> element `disk`, which has no driver or source yet, use an image through qemu-nbd. `arguments` are
 * those of rf_nbd_serve. */
int rf_sandbox_image(rf_sandbox *sandbox, xmlNode *disk, const char *const *arguments, rf_error **err);

/* The same for the disk `index` of a snapshot. */
int rf_sandbox_disk(rf_sandbox *sandbox, xmlNode *disk, const char *snapshot, size_t index, rf_error **err);

/* The manifest of a mounted snapshot. The caller frees it. */
rf_manifest *rf_sandbox_manifest(const rf_sandbox *sandbox, const char *snapshot, rf_error **err);

/* Creates the domain `name` paused. It is destroyed with the sandbox. */
int rf_sandbox_create(rf_sandbox *sandbox, const char *name, const xmlDoc *domain, rf_error **err);

/* Fails if a backup could not be read, a VM has stopped or the pool is filling up. Call it while waiting. */
int rf_sandbox_check(const rf_sandbox *sandbox, rf_error **err);
