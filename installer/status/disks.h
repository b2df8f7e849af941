/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's disks, for `richtfest status`: would each of them bring the node up if it were the only one left? */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

/* The disks of this machine and what runs on them only, as of a node: the rest takes time and is no part of such a view. The caller frees it. */
rf_machine *rf_disks_of_node(void);

/* Is it a partition of that disk, by the kernel's names: "sdc3" of "sdc", "nvme0n1p3" of "nvme0n1" and not of "nvme0n12"? Pure. */
bool rf_disk_has(const char *disk, const char *partition);

/* [{"member", "name", "identity", "boots", "why", "well"}] by member number: "why" (or null) says what is missing, "name" and "identity"
 * are null where the disk was not found. "well" is whether that is as it should be: a spare of `arrays` (raid/disk/arrays.h) does not boot
 * alone, and is well. From the machine's inventory of disks; pure. The caller owns the list.
 * Each also has "unused" (bytes) and "unused_advice" (null for 0 bytes), which do not affect "well". */
json_t *rf_disks_json(const rf_profile *profile, const rf_machine *machine, const json_t *arrays);

/* Is each of them well: does it boot, or is it a spare that is ready to? */
bool rf_disks_boot(const json_t *disks);

/* The same as a table for people; the caller frees it. Pure. */
char *rf_disks_text(const json_t *disks);
