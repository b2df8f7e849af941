/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A move that failed and was undone is a problem on its source for a day, unless it is repeated or abandoned. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/* Records why the guest did not reach `target`. */
void rf_move_failure_record(const rf_node_model *model, const char *name, const char *target, const char *cause);

/* A sentence about the recorded failure, which the caller frees; NULL if there is none, or it is too old. */
char *rf_move_failure(const rf_node_model *model, const char *name, time_t now);

/* Removes the record. Repeatable. */
int rf_move_failure_forget(const rf_node_model *model, const char *name, rf_error **err);
