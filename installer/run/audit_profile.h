/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes of the node's stored profile, in the audit log. */
#pragma once

/* Logs what has changed since the last call, after `intro`, and tells a former report.url that it was replaced. The
 * first call only remembers the profile. Call it under the node's lock. */
void rf_audit_profile(const char *intro);
