/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the backup jobs of one process share. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/backup/restic.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/model/node.h"

enum rf_backup_access {
    RF_BACKUP_READ,
    RF_BACKUP_WRITE,  /* generates the keys, and creates the repository unless this node has seen it before */
    RF_BACKUP_CREATE, /* creates it even then */
};

/* Set `env` and `model`; the rest starts as zeroes. */
struct rf_backup {
    struct rf_step_env *env;
    const rf_node_model *model;
    rf_restic *restic;            /* set by rf_backup_open */
    json_t *snapshots;            /* the same; see rf_restic_snapshots */
    enum rf_backup_access access; /* how and when they were listed */
    double listed;
    bool offsite; /* see rf_offsite_use */
};

/* RF_BAD_PROFILE if the profile has no `backup` section. Also fails while an encrypted node is locked. */
int rf_backup_configured(const rf_node_model *model, rf_error **err);

/* Fails if the profile has `backup.read_only`. */
int rf_backup_writable(const rf_node_model *model, rf_error **err);

/* Sets `restic` without contacting the repository. */
int rf_backup_prepare(struct rf_backup *backup, rf_error **err);

/* rf_series_choose for guest `name`, which need not be in the profile. Prints the choice. */
const json_t *rf_backup_choose(const struct rf_backup *backup, const char *name, const char *at, rf_error **err);

/* Frees what these have set. */
void rf_backup_close(struct rf_backup *backup);
#define rf_autobackup RF_CLEANUP(rf_backup_close)

/* The directory in the pool for scratch files and restic's cache. The caller frees it. */
char *rf_backup_work_directory(const rf_node_model *model);

/* Fails if the pool has no more free space than the reserve of the running guests. */
int rf_backup_check_pool(const rf_node_model *model, rf_error **err);

/* Creates the directory RF_BACKUP_SOCKETS/`name`, which only QEMU's user may enter. */
int rf_backup_socket_directory(const char *name, rf_error **err);

/* Gives a file to QEMU's user. */
int rf_backup_give_to_qemu(const char *path, rf_error **err);

/* Takes the lock of a job, or of something else that jobs share. With `wait`, prints who holds it and
 * blocks. Returns 1 if it was taken, 0 if it is busy. */
int rf_backup_lock(const rf_node_model *model, const char *name, bool wait, struct rf_lock *ret_lock, rf_error **err);

/* Mounts an empty tmpfs that only this thread and its children see, and returns its path, which the caller frees
 * with rf_backup_stage_remove. The path depends on `name` alone. */
char *rf_backup_stage(const rf_node_model *model, const char *name, rf_error **err);
void rf_backup_stage_remove(char **path);
#define rf_autostage RF_CLEANUP(rf_backup_stage_remove)
