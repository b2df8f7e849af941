/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A VM's configuration on Proxmox VE, as in qm.conf(5) and in its backups. */
#pragma once

#include "postinstall/import/ovf.h"

struct rf_pve_config {
    json_t *keys;    /* {KEY: VALUE} of the current state, without snapshots and pending changes */
    json_t *streams; /* {DRIVE: the name of its stream in a backup} */
    json_t *disks;   /* the drives that are disks, such as "scsi0"; the boot disk first */
    json_t *dropped; /* {KEY: why it is not imported, or what to do instead} */
    char *name;      /* as a guest name; or NULL */
    char *mac;       /* of the first NIC; or NULL */
    char *uuid;      /* in SMBIOS; or NULL */
    const char *drivers;
    const char *nic_name; /* the setting that keeps the name of a Linux's first NIC; or NULL */
    bool local_clock;
};

/* Whether `text`, a whole file of `size` bytes and a NUL, begins like such a configuration. */
bool rf_pve_config_detect(const char *text, size_t size);

/* Fills both results, which start as zeroes and are cleared also after a failure. `ret_hardware` gets no disks. */
int rf_pve_config_parse(const char *text, struct rf_pve_config *ret_config, struct rf_ovf *ret_hardware,
                        rf_error **err);
void rf_pve_config_clear(struct rf_pve_config *config);

/* The stated size of a drive in bytes; 0 if there is none. */
uint64_t rf_pve_disk_size(const struct rf_pve_config *config, const char *drive);

/* Adds an entry to `dropped`. */
void rf_pve_drop(struct rf_pve_config *config, const char *key, const char *why);

/* rf_pve_drop for one property of a key, as "KEY.NAME". */
void rf_pve_drop_property(struct rf_pve_config *config, const char *key, const char *name, const char *why);

/* The key, such as "scsi0" or "efidisk0", whose volume `file` is by its name; or NULL. Borrowed. */
const char *rf_pve_drive_of(const struct rf_pve_config *config, const char *file);
