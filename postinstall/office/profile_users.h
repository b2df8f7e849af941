/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disables the users who leave a domain controller's settings, and enables them if they return. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Adds the step `users/GUEST` for each controller with such users. It must precede the controller's step `secret`, which
 * forgets them. */
void rf_profile_users_plan_add(const rf_node_model *model, rf_plan *plan);

/* Asks the domain controllers what the plan would change in their users and groups, and adds that to the titles of the
 * steps `users` and `configure`. Only for a plan of the node that it runs on. Changes nothing there. */
void rf_profile_users_explain(rf_plan *plan);

/* Whether that step has work in the guest's domain. */
bool rf_profile_users_changed(const struct rf_node_guest *guest);
