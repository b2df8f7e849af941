/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The part of a Swarm stack that a guest receives. */
#pragma once

#include "postinstall/model/description.h"

/* rf_description, with `stack` for a manager, and `directories` for a member of a swarm that needs host paths. The
 * caller owns it. */
json_t *rf_description_with_stack(const struct rf_node_guest *guest);
