/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs a recipe's `after_restore` hook in a guest that postinstall/model/restored.h marks. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/*
 * Does nothing unless the hook is pending. Waits up to `seconds` for it, then reconnects the guest's NICs whatever the
 * outcome. A failure is recorded and leaves the hook pending. The caller holds the node's lock. Repeatable.
 */
int rf_after_restore(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err);

/* Retries the pending hooks of running guests, such as those started with virsh. The caller holds the node's lock. */
void rf_after_restore_retry(const rf_node_model *model);
