/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the cluster's leader needs to know from the HA stack. */
#include "postinstall/cluster/leader.h"
#include "postinstall/ha/stack.h"

bool rf_leader_node_fenced(rf_runner *runner, const char *node)
{
    return rf_stack_node_down(runner, node);
}
