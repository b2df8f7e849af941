/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Warnings about user and group names that a domain accepts, but its members cannot use. */
#pragma once

#include "postinstall/model/node.h"

/* Adds one for each such name in the guests' settings. */
void rf_warn_unusable_names(const rf_node_model *model, rf_problems *warnings);
