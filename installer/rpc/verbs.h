/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What other nodes may ask of this one. Both tables end with a NULL name. */
#pragma once

#include "postinstall/cluster/rpc.h"

extern const struct rf_rpc_verb rf_member_verbs[];
extern const struct rf_rpc_verb rf_ticket_verbs[];
