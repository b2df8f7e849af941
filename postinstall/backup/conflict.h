/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A disk whose guest's name has backups of another disk needs an administrator's confirmation. */
#pragma once

#include "postinstall/backup/context.h"

/* Fails if the open repository has backups of the guest's name but none of its lineage, unless that is confirmed. */
int rf_conflict_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, rf_error **err);

/* Confirms it, until rf_conflict_forget. Returns 0 if there is no conflict, else 1. */
int rf_conflict_confirm(const struct rf_backup *backup, const struct rf_node_guest *guest, rf_error **err);
bool rf_conflict_confirmed(const struct rf_node_guest *guest);
int rf_conflict_forget(const struct rf_node_guest *guest, rf_error **err);

/* rf_step_disk for a node with backups: it does not create an empty guest in place of one that could be restored. */
extern const struct rf_step_ops rf_step_disk_unless_backed_up;
