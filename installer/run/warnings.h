/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `richtfest check` points out in a valid profile. */
#pragma once

#include "postinstall/model/node.h"

/* Adds deprecated values, the example key, and settings that cannot have the intended effect. Pure. */
void rf_check_warnings(const rf_node_model *model, rf_problems *warnings);
