/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's ends of a running guest's NICs. */
#pragma once

#include "postinstall/model/node.h"

/* Sets the guest's tap devices up or down. The guest keeps its carrier, so its services start as usual. A device that
 * does not exist is no error. Repeatable. */
int rf_ports_connect(const struct rf_node_guest *guest, bool connected, rf_error **err);
