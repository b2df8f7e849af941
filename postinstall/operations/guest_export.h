/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Exports a guest's disks to a directory. The caller holds the claim of that operation. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Writes DIRECTORY/NAME.qcow2 (one file, without snapshots), NAME.disk2.qcow2 and so on for further disks, and
 * DIRECTORY/NAME.xml. A running guest is frozen and paused while its disks are cloned; if the file system cannot clone,
 * it must be shut down first. A directory that holds guests' disks or images is refused. Files of these names are
 * replaced once the new ones are complete. A kill leaves DIRECTORY/.NAME.qcow2.new, which the next export replaces. A
 * highly available guest must be shut down, and the caller must then hold the node's lock. Returns as
 * rf_export_set_publish. */
int rf_guest_export(rf_runner *runner, const rf_node_model *model, const char *name, const char *directory,
                    bool with_tpm, rf_error **err);

/* The file that an export writes for a disk; the caller frees it. */
char *rf_guest_export_path(const char *directory, const char *name, size_t index);

/* The number of disks that an export of the guest writes; 0 if libvirt cannot be asked. */
size_t rf_guest_attached_disks(const rf_node_model *model, const char *name);
