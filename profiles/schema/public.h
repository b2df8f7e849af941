/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `guests[].public` means. All pure. */
#pragma once

#include "base/core/ip.h"
#include "profiles/schema/profile.h"

struct rf_port_span {
    const char *protocol; /* "tcp" or "udp"; NULL if the text was no port */
    unsigned first, last;
};

/* Reads "tcp/25" or "udp/10000-20000", whose pattern was checked; `text` may be NULL. */
struct rf_port_span rf_port_span(const char *text);

/* The guest's ports behind a public port. */
struct rf_port_span rf_public_target(const struct rf_public_port *port);

/* The name of a service among these ports of the guest that must never be public, and its port; or NULL. */
const char *rf_private_service(const struct rf_guest *guest, struct rf_port_span span, unsigned *ret_port);

/* Who may use the port: its own sources, else the guest's. Empty: everyone. */
const struct rf_sources *rf_public_sources(const struct rf_guest *guest, const struct rf_public_port *port);

/* Whether the node translates ports or addresses for the guest. A node with backup.read_only does not: it is a
 * rehearsal beside the real one. */
bool rf_guest_is_public(const rf_profile *profile, const struct rf_guest *guest);
bool rf_profile_has_public(const rf_profile *profile);

/* The guest's own address of that family, or NULL. */
const char *rf_public_address(const rf_profile *profile, const struct rf_guest *guest, enum rf_family family);

/* The families (enum rf_family) in which its ports are forwarded. */
unsigned rf_public_families(const rf_profile *profile, const struct rf_guest *guest);

/* Whether any guest has `ipv6`. */
bool rf_profile_has_ipv6_guests(const rf_profile *profile);
