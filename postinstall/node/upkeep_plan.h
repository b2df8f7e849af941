/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The plan's steps for administrative access and metrics. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Adds the key "upkeep" to a node's facts, if there is anything to record. */
void rf_upkeep_facts(json_t *facts, const char *root);

/* Appends the steps, each as an independent job. Pure. */
void rf_upkeep_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan);

/* Adds the restrictions that the profile asks for: sources, TOTP and the export password. Plan them before the admins'
 * passwords and before every other step that can end the run. */
void rf_restrictions_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan);
