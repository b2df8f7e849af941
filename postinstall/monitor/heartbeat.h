/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tells an outside service that the node and its monitoring are running. */
#pragma once

#include "base/core/error.h"

/* Sends a GET request to `url`, and a second one if that fails. The error names only the scheme, host and port. */
int rf_heartbeat_call(const char *url, rf_error **err);
