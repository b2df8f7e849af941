/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's arrays as the kernel sees them, for `richtfest status`. */
#pragma once

#include "base/core/json.h"

/* [{"name", "level", "size", "members", "working", "state", "in_sync": ["sdd3"], "spares": ["sdc3"], "onto": ["sdb3"], "failed": ["sda3"], "patchy": ["sda3"]?,
 * "resync": {"action", "percent", "speed", "seconds_left", "waits"}?}], from /sys/block/md* below `sysroot` ("" on a node). `state` is "clean", "growing" (a reshape), "rebuilding", "degraded",
 * "degraded on purpose" (no more than `missing` members are away: the profile says that they are), "inactive" or "broken". `onto` are the partitions that
 * are being filled in a lost member's place, `failed` those that md has thrown out and that are still plugged in, `patchy` those of rf_array_is_patchy. Of a resync, what is not known yet is not there. Reads only. The caller owns the list; an empty one where there are none. */
json_t *rf_arrays_json(const char *sysroot, unsigned missing);

/* "system" for "md127": /dev/md/system below `sysroot` points to it. Its own name where none does. Reads only; the caller frees it. */
char *rf_array_given_name(const char *sysroot, const char *array);

/* An attribute ("md/array_state") of the array that the node calls `given`; NULL where it, or the array, is not there. Reads only; the caller frees it. */
char *rf_array_attribute(const char *sysroot, const char *given, const char *name);

/* Has md noted places of this member ("sda3") of "md127" that could not be written (Documentation/admin-guide/md.rst, bad_blocks)? It stays in the array, whose others
 * have what belongs there; but GRUB, which reads one member and asks nobody, gets what stood there before. Reads only. */
bool rf_array_is_patchy(const char *sysroot, const char *array, const char *member);

/* Can it be used now, with all of its members or without? False where there is none of that name. Reads only. */
bool rf_array_runs(const char *sysroot, const char *given);

/* Is each as its profile wants it, without a disk in it that has failed? Pure. */
bool rf_arrays_well(const json_t *arrays);

/* A line for each of the node's two arrays that the kernel does not even know; empty where both are there. Pure; the caller frees it. */
char *rf_arrays_absent_text(const json_t *arrays);

/* The same as a table for people; the caller frees it. Pure. */
char *rf_arrays_text(const json_t *arrays);
