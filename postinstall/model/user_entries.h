/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One domain's entries in the list of postinstall/model/revocations.h, which follow a person through renames. A person
 * has one entry, under the last known name; `id` is the account's objectGUID, and `former` has earlier names. A name
 * that was given up keeps an entry without `id`, whose `renamed` is the person's next key. If another account has taken
 * the name and the person's own is unknown, the key is NAME:GUID. `by_name` says that `id` was not looked up for the
 * latest change, which is meant for whoever has the name.
 *
 * `devices` has the public keys of the VPN peers that had the person's name at a rename or disabling. `presumed` has
 * those that had a former name the last time, and no other known owner.
 */
#pragma once

#include <jansson.h>

/* Milliseconds since 1970, but later than `at` of `previous`, which may be NULL. */
json_int_t rf_entry_next_time(const json_t *previous);

/* Whether the entry is a person's, as opposed to a name that was given up. False for NULL. */
bool rf_entry_is_live(const json_t *entry);

/* The person's entry: by `id`, or else the one of `key` unless it has another id. Both may be NULL. Borrowed. */
json_t *rf_entry_of(const json_t *entries, const char *key, const char *id);

/* The key under which the last holder of the name `key` is now. Borrowed from the arguments. */
const char *rf_entry_successor(const json_t *entries, const char *key);

/* The key of the person whose VPN device this was at a rename, unless it is `own`'s too; or NULL. Borrowed. */
const char *rf_entry_other_owner(const json_t *entries, const json_t *own, const char *device);

/* The key of the retired person whom the guests call `name`, which is NAME.XXXXXXXX; or NULL. Borrowed. */
const char *rf_entry_retired_as(const json_t *entries, const char *name);

/* Whether a disabled person has that name, or had it and owns the VPN key `device`. A retired one has given it up. */
bool rf_entries_block(const json_t *entries, const char *name, const char *device);

/* Gives the entry of `key` a new time and the members of `change`. If that has an `id`, the person's entry is moved to
 * `key` first, and another person's away from it. */
void rf_entry_change(json_t *entries, const char *key, const json_t *change);

/* Moves the entry of `from`, which must exist, to `to`; with NULL to NAME:GUID. */
void rf_entry_move(json_t *entries, const char *from, const char *to);
