/* SPDX-License-Identifier: GPL-3.0-or-later */
/* network.proxy: the outgoing HTTP proxy of Richtfest itself (base/http/fetch.h), apt and Caddy's ACME client. */
#pragma once

#include "base/run/step.h"
#include "profiles/schema/profile.h"

/* "proxy.example:3128, except for localhost,…", without credentials; NULL without a proxy. The caller frees it. */
char *rf_http_proxy_describe(const rf_profile *profile);

/* The same for the files below `root`. */
char *rf_http_proxy_current(const char *root);

/* Checks, or writes, the profile's proxy files below `root`. Without a proxy they are absent. */
bool rf_http_proxy_is_written(const char *root, const rf_profile *profile);
int rf_http_proxy_write(const char *root, const rf_profile *profile, rf_error **err);

/* Writes them on a running node, and restarts Caddy. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_http_proxy;
