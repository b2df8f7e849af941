/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guest agent, reached through libvirt. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/probe/agent.h"

/* The agent of a libvirt domain. `libvirt` is borrowed. */
rf_agent *rf_agent_libvirt(rf_libvirt *libvirt, const char *domain);
