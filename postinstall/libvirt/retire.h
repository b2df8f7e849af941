/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest that this program made and that the profile no longer has: it is shut down, does not start with the node any more, and is
 * kept as it is. Only `richtfest guest delete` removes it.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/model/node.h"

/* Asks the guest to shut down and waits; never pulls its plug. Argument: rf_node_retired. Repeatable. */
extern const struct rf_step_ops rf_step_retire;

/* For a name that the profile lacks: fails unless this program has defined a domain of that name. */
int rf_retired_require(const rf_node_model *model, const char *name, rf_error **err);
