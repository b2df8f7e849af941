/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Limits a public hostname to the guest's `public.from`. */
#pragma once

#include "postinstall/model/node.h"

/* The lines of its Caddy site that refuse other clients; empty if it is open to everyone. Caddy answers ACME challenges
 * before a site's directives, so the certificate is not affected. Pure; the caller frees it. */
char *rf_proxy_sources_text(const struct rf_node_guest *guest);
