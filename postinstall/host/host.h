/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The node's own name and time zone. The installation writes them into each new root (installer/deploy/step_configure.c); where the profile has others
 * since, the running node takes them over by these steps. Through files and hostname(1), as systemd's services would do it, because those may not run.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#define RF_HOSTNAME_FILE "/etc/hostname"
#define RF_HOSTS_FILE "/etc/hosts"
#define RF_TIMEZONE_FILE "/etc/timezone"

/* "n1" of n1.musterkunde.example: what the kernel calls the node. Pure; the caller frees it. */
char *rf_host_name(const rf_profile *profile);

/* The text of /etc/hosts: `former` with the node's own line (127.0.1.1) as it should be and all others as they are; NULL: a new one. Pure; the caller
 * frees it. */
char *rf_hosts_text(const rf_profile *profile, const char *former);

/* Lets /etc/localtime below `root` point to the profile's time zone. RF_BAD_PROFILE where that root does not have it. A kill leaves the former link or
 * the new one. */
int rf_timezone_link(const char *root, const rf_profile *profile, rf_error **err);

/* What the system below `root` has; members that are absent are not there. The caller owns it.
 *
 *   {"running": "n1" (the kernel's), "hostname": "n1" (the next boot's), "hosts": "n1.musterkunde.example n1",
 *    "timezone": "Europe/Berlin", "timezone_file": the same in /etc/timezone} */
json_t *rf_host_facts(const char *root);

/* Does the profile say something else? `facts` as above; NULL (nothing is known, or there is no node yet): no. Pure. */
bool rf_hostname_differs(const rf_profile *profile, const json_t *facts);
bool rf_timezone_differs(const rf_profile *profile, const json_t *facts);

/* Argument: rf_node_model. Both are repeatable; what a kill leaves, the next run completes. With another name goes the certificate that Cockpit signed for
 * itself: it makes a new one when it starts next, and nobody's session ends for it. */
extern const struct rf_step_ops rf_step_hostname, rf_step_timezone;
