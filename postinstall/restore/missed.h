/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The repository's newest backup need not be the guest's newest: it may have lost later ones. */
#pragma once

#include "postinstall/backup/context.h"

/* Fails, naming it, if a newer backup than `chosen` is in the off-site copy, or has vanished without anybody accepting
 * that loss. An unreachable copy causes only a note. `backup` is open. */
int rf_missed_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                     rf_error **err);
