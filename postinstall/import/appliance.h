/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A VM to import: its disks, and what its OVF or Proxmox VE says about the hardware. */
#pragma once

#include "base/run/command.h"
#include "postinstall/import/disk_source.h"
#include "postinstall/import/ovf.h"
#include "postinstall/import/pve_config.h"
#include "postinstall/import/vzdump.h"
#include "profiles/schema/profile.h"

struct rf_appliance {
    struct rf_ovf ovf;        /* zeroes for plain images */
    struct rf_pve_config pve; /* zeroes unless it is from Proxmox VE */
    rf_vzdump *backup;        /* holds the disks; or NULL */
    char *manifest;           /* its text, or NULL */
    struct rf_disk_source disks[RF_GUEST_DISKS_MAX];
    size_t count;
};

/* `files` is NULL-terminated: one OVA, OVF, vzdump backup or VM configuration of Proxmox VE, or disk images with the
 * boot disk first, optionally with that configuration. Identifies each disk, and runs no tool but a decompressor.
 * `appliance` starts as zeroes. */
int rf_appliance_open(struct rf_appliance *appliance, const char *const *files, rf_error **err);

/* Its parts. The first returns 1 if the file is from Proxmox VE, and 0 if not. */
int rf_appliance_open_pve(struct rf_appliance *appliance, const struct rf_disk_source *file, rf_error **err);
int rf_appliance_refuse_container(const struct rf_disk_source *file, rf_error **err);
struct rf_disk_source *rf_appliance_next_disk(struct rf_appliance *appliance, rf_error **err);

/* For a configuration among disk images: returns 1 if the file is one, and then takes its hardware; else 0 or -1. */
int rf_appliance_take_configuration(struct rf_appliance *appliance, const struct rf_disk_source *file, rf_error **err);

/* Then orders the images as that configuration does, by their names, and leaves out UEFI variables and TPM state. */
int rf_appliance_match_images(struct rf_appliance *appliance, rf_error **err);

/* Verifies the manifest, and calls rf_disk_source_check for each disk with a path. The others have the OVF's size. */
int rf_appliance_check(rf_runner *runner, struct rf_appliance *appliance, rf_error **err);

/* The profile's line for its data disks: "data_disks: [{size: 100 GiB}]". The caller frees it. */
char *rf_appliance_data_disks(const struct rf_appliance *appliance);

/* A size for a profile, rounded up to whole MiB: "40 GiB", "1500 MiB". The caller frees it. */
char *rf_profile_size_text(uint64_t bytes);

void rf_appliance_clear(struct rf_appliance *appliance);
#define rf_autoappliance RF_CLEANUP(rf_appliance_clear)
