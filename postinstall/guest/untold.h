/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Guests whose recipe can't tell them anything (those of an image from elsewhere) learn their admins, time zone, name and address at the customer's
 * bridge from their seed, once. What the profile says otherwise later is a person's to do in them: an admin who left the profile still gets in.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Says it, once for each change. Argument: rf_node_guest whose recipe has no `configure`. A guest that was never looked at before is taken as it is. */
extern const struct rf_step_ops rf_step_untold;
