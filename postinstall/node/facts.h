/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What an installed node already has, as JSON: the second input of the planner beside the profile.
 *
 *   {"kvm": true, "kvm_reason": null, "emulated": false (base/core/kvm.h; not in tests),
 *    "files": {"/etc/nftables.conf": SHA-256, …}, "admins": {NAME: {"keys": SHA-256, "handed_over", "ours": true}},
 *    "addresses": {GUEST: "10.20.0.10"}, "past": {GUEST: {"recipe", "zone"}}, "bridges": {NAME: DIGEST}, "uplink": postinstall/uplink/uplink.h, "host": postinstall/host/host.h, "ca": true, "vpn": DIGEST, "network": {"xml": …, "active": true, "autostart": true}, "pool": {"active": true, "autostart": true},
 *    "guests": {NAME: {"uuid", "state", "digest", "tuning", "disk", "autostart", "settled", "healthy", "configured", "programs", "refused",
 *                "shut": true where somebody shut it down (postinstall/libvirt/off.h)}},
 *    "unattended": true where no person asks (not recorded: whoever plans says so), "skip_unhealthy" likewise}
 *
 * Members that are absent are not there. The planner only uses it to say what is done already; every step looks for itself.
 */
#pragma once

#include "postinstall/model/node.h"

/* Reads files and asks libvirt (its absence is told as "libvirt": MESSAGE, not as a failure). Changes nothing. Blocks for up to
 * options->patience. The caller owns the object; never NULL. `options` may be NULL. */
json_t *rf_node_facts(const struct rf_node_options *options);

/* What "kvm", "kvm_reason" and "emulated" say of the processor, added to `facts`: a model made without them knows nothing of a slow node. */
void rf_processor_facts(json_t *facts, const char *root);

/* "running", "shut off", …; for facts and status. */
const char *rf_domain_state_name(int state);
