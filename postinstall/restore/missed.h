/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The repository's newest backup need not be the guest's newest: it may have lost later ones. */
#pragma once

#include "postinstall/backup/context.h"

/* Fails, naming it, if `at` (see rf_series_choose) would select a newer backup than `chosen` that is in the off-site
 * copy, or has vanished without anybody accepting that loss. An unreachable copy causes only a note. */
int rf_missed_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                     const json_t *chosen, rf_error **err);
