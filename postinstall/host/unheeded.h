/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a profile says and a running node does not do, although nothing of it is wrong. Each such key is said by every plan and every run, or whoever
 * changed it would take it for done. Whatever else a node refuses is a problem of the profile, a step that fails, or one of the disks'
 * (installer/deploy/join.h).
 */
#pragma once

#include "postinstall/model/node.h"

/* A line for each: the key, why, and what to do; NULL where there is none. `facts` as rf_node_facts made them, or NULL. Pure; the caller frees it. */
char *rf_node_unheeded(const rf_node_model *model, const json_t *facts);
