/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The live system's uplink. It starts as DHCP on every NIC, then follows the kernel arguments, then the profile: the
 * installer thereby proves the configuration that the node will get. These functions do nothing outside the live
 * system. A failure is recorded for the preflight check (installer/engine/preflight.h), which decides whether it is fatal.
 */
#pragma once

#include "installer/run/session.h"
#include "profiles/schema/profile.h"

/* Applies the kernel's network arguments, if there are any and they are not applied yet. */
void rf_live_network_boot(struct rf_session *session);

/* Before a download: the same, and among several NICs selects the one that holds the default route. */
void rf_live_network_select(struct rf_session *session);

/* Applies the profile's uplink and proxy. If the gateway does not answer, the previous uplink is restored. */
void rf_live_network_profile(struct rf_session *session, const rf_profile *profile);

/* Returns to the proxy of the kernel arguments: a profile's wrong proxy must not block its own correction. */
void rf_live_network_reset_proxy(void);

/* The member "network" of a machine description: postinstall/uplink/net_state.h, with "dns" (a list), and in the live system
 * "managed": true and possibly "failure" (a text). NULL if it cannot be read. The caller owns it. */
json_t *rf_network_inventory(void);
