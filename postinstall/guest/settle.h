/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps that end a guest's provisioning. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* After the first healthy boot: switches cloud-init off in the guest, through its agent, and removes what it kept of the seed. Until
 * the guest is settled it is done at every run; a kill in between leaves nothing worse. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_unseed;

/* The same through an agent of the caller's, asked again for `seconds` where it does not answer. Blocks that long at most; repeatable. */
int rf_unseed_ask(struct rf_step_env *env, rf_agent *agent, unsigned seconds, rf_error **err);

/* After the first healthy boot and the hand-over: detaches the seed and removes it, removes the secrets, lets
 * the guest start with the node. The mark "settled" is written last; a kill before it leaves a guest that the next run
 * settles. A guest that does not let go of the seed's drive within half a minute loses it at its next start. Until then the guest does not start by itself: without its seed on tmpfs its first boot would go wrong.
 * A guest of an image by URL is given the time to read its seed before (postinstall/guest/seed_read.h). Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_settle;
