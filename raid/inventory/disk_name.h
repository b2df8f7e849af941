/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Telling a machine's disks apart. RAID controllers and hypervisors give several disks one serial number, cheap SSDs
 * share a WWN, and a multipath disk appears once per path. All functions are pure; a NULL machine has no other disks.
 */
#pragma once

#include "raid/inventory/machine.h"

/* What is required, besides the serial number, to single a disk out. */
enum rf_disk_qualifier { RF_QUALIFIER_NONE, RF_QUALIFIER_WWN, RF_QUALIFIER_PATH };

/* The qualifier that the disk needs among the disks of this machine. */
enum rf_disk_qualifier rf_disk_qualifier(const rf_machine *machine, const struct rf_disk *disk);

/* Does `disk` have the serial number and WWN recorded in `wanted`? The bus path must match too if `qualifier` asks for
 * it, or if neither was recorded. */
bool rf_disk_answers_to(const struct rf_disk *wanted, enum rf_disk_qualifier qualifier, const struct rf_disk *disk);

/* Is `disk` unsafe to use beside `other`? True if they look like two paths to one disk, or if a search for `disk` would
 * find both. */
bool rf_disk_conflicts(const rf_machine *machine, const struct rf_disk *disk, const struct rf_disk *other);

/* Is there another disk whose serial number and WWN do not prove it to be a different device? */
bool rf_disk_has_lookalike(const rf_machine *machine, const struct rf_disk *disk);

/* The name for storage.foreign.wipe: the first of serial number, WWN and bus path that no other disk has and that a
 * profile accepts. Borrowed; NULL if there is none. */
const char *rf_disk_unique_name(const rf_machine *machine, const struct rf_disk *disk);

/* "serial S3Z1", "wwn 0x5000c5…", "path pci-…" or "no identity". The caller frees it, as for the next two. */
char *rf_disk_label(const struct rf_disk *disk);

/* The label with its qualifier: "serial 0, path pci-0000:00:04.0". */
char *rf_disk_label_qualified(const struct rf_disk *disk, enum rf_disk_qualifier qualifier);

/* The label with the qualifier that the disk needs in this machine. */
char *rf_disk_label_in(const rf_machine *machine, const struct rf_disk *disk);

/* Whether both are namespaces of one NVMe drive. */
bool rf_disks_share_a_drive(const struct rf_disk *one, const struct rf_disk *other);
