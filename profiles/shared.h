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

/* The keys in `shared` (rf_shared_extract's) that Richtfest 0.1 rejects, such as "guests[1].replicate", separated by
 * commas; NULL if there is none. */
char *rf_shared_unknown_to_0_1(const char *shared);

/*
 * The top-level sections `backup`, `monitoring` and `updates` are shared one by one, because a member may keep its
 * own. `monitoring.heartbeat` is never part of a section's text.
 */

/* A document with only that section; NULL if the profile omits it. */
char *rf_section_get(const char *profile, const char *name);

/* `profile` with the section from `section`; NULL or "" removes it. */
char *rf_section_set(const char *profile, const char *name, const char *section);

/* Ignores layout, quoting and the order of keys. An empty section equals a missing one (NULL or ""). */
bool rf_section_equal(const char *name, const char *left, const char *right);

/* Whether the section makes sense on one node only: its backup repository is a path. */
bool rf_section_is_local(const char *section);

/* Whether a guest or one of its disks has the key `pool`. `shared` may be NULL. */
bool rf_shared_uses_pools(const char *shared);
