/* SPDX-License-Identifier: GPL-3.0-or-later */
/* UEFI boot entries for the node's disks, through efibootmgr. */
#pragma once

#include "base/run/command.h"
#include "raid/disk/layout.h"

/* Makes sure that the disk's ESP has an entry and that BootOrder lists it. A new entry goes before the first one for
 * another operating system or a UEFI shell, so leading network and removable entries keep their priority. Deletes only
 * this disk number's entry for a partition that no longer exists. Writes nothing if the entry is already listed. */
int rf_uefi_entry_ensure(rf_runner *runner, const struct rf_layout_disk *disk, rf_error **err);
