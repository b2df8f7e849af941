/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The target's side of a move. */
#pragma once

#include "postinstall/move/job.h"

/* A request of the source (rf_move_call). The move is open; *ret_result may stay NULL. */
typedef int rf_target_verb(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err);

/* Refuses a guest that does not fit. */
rf_target_verb rf_target_check;

/* Checks again, starts the journal and creates the empty disks and installs the firmware state. */
rf_target_verb rf_target_prepare;

/* Flushes the copy of the disk with the index "disk" (0 if absent) and reads it back: {"sha256"}. */
rf_target_verb rf_target_checksum;

/* {"state": enum rf_move_peer} */
rf_target_verb rf_target_state;

/* Takes a released guest over. If it should run and does not, {"not_started"} has the reason. */
rf_target_verb rf_target_arrive;

/* Deletes the copies, or with "keep" renames them. Refuses once the guest has arrived. */
rf_target_verb rf_target_discard;

/* Resolves the journal as far as the target can without the source. */
rf_move_function rf_target_recover;
