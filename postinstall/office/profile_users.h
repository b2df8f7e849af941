/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disables the users who leave a domain controller's settings, and enables them if they return. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Adds the step `users/GUEST` for each controller with such users. It must precede the controller's step `secret`, which
 * forgets them. */
void rf_profile_users_plan_add(const rf_node_model *model, rf_plan *plan);

/* Whether that step has work in the guest's domain. */
bool rf_profile_users_changed(const struct rf_node_guest *guest);
