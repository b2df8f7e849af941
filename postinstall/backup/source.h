/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest's disks as they were at one moment, readable over NBD while the guest goes on. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/ha/offline.h"

/* Set `guest`, `bitmap`, `since` and `for_copy`; the rest starts as zeroes. */
struct rf_backup_source {
    const struct rf_node_guest *guest;
    const char *bitmap; /* is created, and records the changes after that moment; or NULL */
    const char *since;  /* a usable bitmap whose changes `nbd` reports, or NULL */
    bool for_copy;      /* for replication: never freezes the guest */
    rf_nbd *nbd[RF_GUEST_DISKS_MAX];
    const char *consistency; /* "frozen", "crash-consistent" or "offline" */
    bool live;
    bool in_place;             /* its pool cannot clone, so the caller must keep the guest off */
    struct rf_offline offline; /* of a highly available guest that is off */
    struct rf_child servers[RF_GUEST_DISKS_MAX];
};

/* Freezes a running guest's file systems for the moment that the export takes to start. */
int rf_backup_source_open(struct rf_step_env *env, struct rf_backup_source *source, rf_error **err);

/* Ends the export. Repeatable. */
void rf_backup_source_close(struct rf_backup_source *source);
#define rf_autobackupsource RF_CLEANUP(rf_backup_source_close)

/* Thaws the guest and ends the export of a process that was killed. The caller holds a claim that excludes exports. */
int rf_backup_source_recover(const struct rf_node_guest *guest, rf_error **err);

/* Whether an export is open, or was left by such a process. */
bool rf_backup_source_busy(const struct rf_node_guest *guest);

/* Only thaws it, which needs no claim. */
int rf_backup_source_thaw(const struct rf_node_guest *guest, rf_error **err);

/* For another client of a `live` source: the URL of a disk, which the caller frees. */
char *rf_backup_source_url(const struct rf_backup_source *source, size_t index);
