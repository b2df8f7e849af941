/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The sections of a profile that all members of a cluster share: cluster, guests, access, node.admins,
 * node.timezone and network.guests. The functions are pure, take and return YAML text, and return NULL for a text that
 * is no mapping. Results may hold tokens: free them with rf_free_secret.
 */
#pragma once

/* Only the shared sections, in a form that does not depend on comments and layout. */
char *rf_shared_extract(const char *profile);

/* `profile` with its shared sections replaced by `shared`. If that changes nothing, the text is kept as it is. */
char *rf_shared_replace(const char *profile, const char *shared);

/* The same, but only for the sections that `profile` omits. */
char *rf_shared_complete(const char *profile, const char *shared);
