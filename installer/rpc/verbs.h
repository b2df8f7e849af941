/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What other nodes may ask of this one. Both tables end with a NULL name. */
#pragma once

#include "postinstall/cluster/rpc.h"

#define RF_STAFF_PASSWORD_VERB "staff-password" /* {"name", "hash"} */

extern const struct rf_rpc_verb rf_member_verbs[];
extern const struct rf_rpc_verb rf_ticket_verbs[];
