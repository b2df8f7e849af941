/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest's disks as they were at one moment, readable over NBD while the guest goes on. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/backup/nbd.h"

/* Set `guest`, `bitmap` and `since`; the rest starts as zeroes. */
struct rf_backup_source {
    const struct rf_node_guest *guest;
    const char *bitmap; /* is created, and records the changes after that moment */
    const char *since;  /* a usable bitmap whose changes `nbd` reports, or NULL */
    rf_nbd *nbd[RF_GUEST_DISKS_MAX];
    const char *consistency; /* "frozen", "crash-consistent" or "offline" */
    bool live;
    struct rf_child servers[RF_GUEST_DISKS_MAX];
};

/* Freezes a running guest's file systems for the moment that the export takes to start. */
int rf_backup_source_open(struct rf_step_env *env, struct rf_backup_source *source, rf_error **err);

/* Ends the export. Repeatable. */
void rf_backup_source_close(struct rf_backup_source *source);
#define rf_autobackupsource RF_CLEANUP(rf_backup_source_close)

/* Thaws the guest and ends the export of a process that was killed. The caller holds the guest's backup lock. */
int rf_backup_source_recover(const struct rf_node_guest *guest, rf_error **err);
