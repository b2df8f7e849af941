/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Step `uplink`: applies a changed network.uplink or network.links to a running node. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* What the files below `root` say, for the planner and for `status`; the caller owns it. NULL: there is no uplink of ours.
 *
 *   {"card": "52:54:…" where one is named, "used": the same while the node has its way out by that one,
 *    "instead": "52:54:…" where another stands in for it (postinstall/uplink/stand_in.h), "bridge": whether the uplink is under a bridge,
 *    "reload": whether the files were changed and networkd has not been told,
 *    "bond": whether "card" lists a bond's members, "outdated": see rf_uplink_is_outdated(),
 *    "settings", "boot_args": the records of postinstall/uplink/uplink_files.h} */
json_t *rf_uplink_facts(const char *root);

/* "the uplink's card … is not in this machine: … stands in …"; NULL: none does. `facts` may be NULL. Pure; the caller frees it. */
char *rf_uplink_text(const json_t *facts);

/* The profile's effective settings (rf_uplink_describe) if the files must be regenerated for them, else NULL. `facts`
 * may be NULL. Pure; the caller frees it. */
char *rf_uplink_new_settings(const rf_profile *profile, const json_t *facts);

/* Whether the step has work: new settings, another NIC, or a pending reload. A bridge over the uplink keeps its NIC
 * when the profile no longer names one. Pure. */
bool rf_uplink_differs(const rf_profile *profile, const json_t *facts);

/* Argument: rf_node_model. Naming the NIC that is already in use only edits its MAC address in the files. Every other
 * change regenerates them, and is rolled back if the gateway is lost (postinstall/uplink/uplink_change.h): RF_BAD_MACHINE. */
extern const struct rf_step_ops rf_step_uplink;

/* The same, but it does not retry settings that were rolled back while the current ones work. */
extern const struct rf_step_ops rf_step_uplink_unattended;

/* Whether applying the profile would reconfigure the uplink, and so interrupt its connections. */
bool rf_uplink_interrupts(const rf_profile *profile);
