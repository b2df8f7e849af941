/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The network configuration of a root that is being installed, repaired or deployed: uplink and HTTP proxy. */
#pragma once

#include "installer/deploy/deploy.h"

/* Checks, or writes, the files below the mounted target. */
bool rf_root_network_is_written(const rf_deploy *deploy);
int rf_root_network_write(const rf_deploy *deploy, rf_error **err);
