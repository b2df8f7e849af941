/* SPDX-License-Identifier: GPL-3.0-or-later */
/* IPv4 and IPv6 addresses with a prefix length. All functions are pure. */
#pragma once

enum rf_family { RF_IPV4 = 1, RF_IPV6 = 2 }; /* bits, so that a set of families fits an unsigned */

struct rf_ip {
    enum rf_family family;
    unsigned char bytes[16];
    unsigned prefix;
};

/* Parses "ADDRESS" (the prefix is then 32 or 128) or "ADDRESS/LENGTH". False for anything else, and for NULL. */
bool rf_ip_parse(const char *text, struct rf_ip *ret);

/* The family of an address; 0 if `text` is not an address. */
unsigned rf_ip_family(const char *text);

/* Whether both are the same address, whatever their spelling and prefix length. */
bool rf_ip_equal(const char *left, const char *right);

/* Whether two networks (or single addresses) have an address in common. */
bool rf_ip_overlap(const char *left, const char *right);

/* Whether it is a loopback address or network. */
bool rf_ip_is_loopback(const char *text);

/* Whether an interface can have this address: it is not unspecified, loopback, multicast or broadcast. */
bool rf_ip_is_unicast(const char *text);

/* Whether it is a unicast address outside the private, shared and link-local ranges. */
bool rf_ip_is_public(const char *text);
