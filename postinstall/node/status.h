/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `richtfest status` shows of the node: its guests and how they are. */
#pragma once

#include "postinstall/model/node.h"

/* Asks libvirt and every running guest's probes once, now, the guests side by side. Blocks for as long as a guest that does not answer takes:
 * up to ten seconds a probe, and a program in the guest up to three minutes (postinstall/health/status_ask.h). Changes nothing but what is
 * remembered of the probes (postinstall/health/probe_record.h). The caller owns the object; NULL only where the profile is wrong.
 *
 *   {"libvirt": "reachable", "network": {"name", "subnet", "active"}, "pool": {"path", "active", "free", "size"},
 *    "guests": [{"name", "recipe", "state", "address", "fqdn", "healthy", "since", "published", "own_ca": true where ACME has
 *                brought no certificate although the profile asks for one, "restart_needed", "handover": PATH,
 *                "joins", "directory", "application", "router", "trial": only where they apply,
 *                "probes": [{"probe", "state", "words", "since", "error": {"words", "at"}}]}],
 *    "kept": [{"name", "state"}], "trials": [NAME] if there are any,
 *    "elsewhere": [{"name", "recipe", "node", "address"}]: in a cluster, the guests of the other nodes}
 */
json_t *rf_node_status_json(const rf_profile *profile, const struct rf_node_options *options, rf_error **err);

/* The same without running a probe: running guests get the results of rf_probe_cache_load, and its "checked". A guest
 * whose results show no fault but are too old has "stale": true, and is not healthy. */
json_t *rf_node_status_recorded(const rf_profile *profile, const struct rf_node_options *options, rf_error **err);

/* The same as a table for people. Pure; the caller frees it. */
char *rf_node_status_text(const json_t *status);
