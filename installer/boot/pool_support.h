/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps a node from switching to a system that cannot open its guests' pools. */
#pragma once

#include "base/core/error.h"

/* For a mounted ISO, and for the directory of a boot environment. */
int rf_medium_require_pools(const char *medium, rf_error **err);
int rf_root_require_pools(const char *root, rf_error **err);
