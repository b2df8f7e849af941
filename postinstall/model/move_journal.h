/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The journal of a guest's move between pools. postinstall/operations/pool_move.h has its format. */
#pragma once

#include "postinstall/model/node.h"

enum { RF_MOVE_JOURNAL_FORMAT = 1 };

/* 1 and the journal, which the caller owns; 0 if there is none. */
int rf_move_journal_load(const char *root, const char *name, json_t **ret_journal, rf_error **err);

/* Durably. An absent one is fine. */
int rf_move_journal_remove(const char *root, const char *name, rf_error **err);

/* Ends the interrupted move of a guest that another node has taken over, and deletes the image that the location
 * record does not name. Call it while that record exists and the guest is off. */
int rf_move_journal_discard(const rf_node_model *model, const char *name, rf_error **err);
