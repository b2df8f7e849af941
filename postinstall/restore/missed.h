/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The repository's newest backup need not be the one that a restore means. */
#pragma once

#include "postinstall/backup/context.h"

/* Fails, naming it, if `at` (see rf_series_choose) would select a newer backup than `chosen` that is in the off-site
 * copy, is of a lost guest's later disk, cannot be read, or has vanished without anybody accepting that loss. An
 * unreachable copy causes only a note. */
int rf_missed_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                     const json_t *chosen, rf_error **err);

/* The same without asking the off-site copy. */
int rf_missed_refuse_unlisted(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                              const json_t *chosen, rf_error **err);

/* Remembers for three days that a restore without --at has failed and left no operation record, so backups go on. */
void rf_missed_note_failure(const struct rf_node_guest *guest);

/* Fails, naming both, if `chosen` was taken after such a failure: it may hold what the restore was meant to undo. */
int rf_missed_refuse_later(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                           rf_error **err);

/* Remembers whether a restore could read the backup with this id, and tells. */
void rf_missed_note_readable(const struct rf_node_guest *guest, const char *id, bool readable);
bool rf_missed_unreadable(const struct rf_node_guest *guest, const char *id);

/* Remembers that the administrator has chosen this backup instead of the guest's newer ones, and tells. */
int rf_missed_pass_over(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                        rf_error **err);
bool rf_missed_passed_over(const struct rf_node_guest *guest, const char *id);
