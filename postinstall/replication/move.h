/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * rf_move_increment moves a guest to its standby, which has most of the data. The copy becomes the guest's disks there,
 * and the disks become the copy here, so replication continues in the other direction with an increment.
 */
#pragma once

#include "postinstall/move/target.h"

/* Gives the disks of the copy, which must be at {"point"}, the names that the move has reserved in the pool. */
rf_target_verb rf_target_adopt_copy;
