/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Step `public`: records what public guests and guests with IPv6 need, and keeps it in effect across boots and
 * failovers (postinstall/network/public_network.h). */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* The content of RF_REC_PUBLIC, which the caller owns; NULL if the profile needs none. Pure. */
json_t *rf_public_record(const rf_node_model *model);

/* Adds the step if the profile needs it, or `facts` have the record as "public". Pure. */
void rf_public_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan);
