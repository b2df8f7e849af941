/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guest agent, reached through libvirt. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* The agent of a libvirt domain. `libvirt` is borrowed. */
rf_agent *rf_agent_libvirt(rf_libvirt *libvirt, const char *domain);

/* The same for a guest that may run on another node of the cluster. */
rf_agent *rf_agent_anywhere(const struct rf_node_guest *guest);
