/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The on-disk GPT, for what libfdisk does not offer. */
#pragma once

#include "raid/disk/layout.h"

/* Extends the data partition to at least `size` bytes and moves the backup GPT to the end of the disk. Refuses a table
 * that is damaged or has partitions besides the layout's. The primary table is valid after every single write, so a
 * power cut leaves the old or the new size. Repeatable. Does not inform the kernel. */
int rf_gpt_extend(int fd, const struct rf_layout_disk *disk, uint64_t size, rf_error **err);

/* Was rf_gpt_extend interrupted while the primary entries were in their staging area? Such a table is valid. */
bool rf_gpt_is_staged(int fd, const struct rf_layout_disk *disk);
