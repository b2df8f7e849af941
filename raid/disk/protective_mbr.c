/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/protective_mbr.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

enum { RECORD_SIZE = 16, SECOND_RECORD = 446 + RECORD_SIZE };

static int write_if_empty(int fd, off_t offset, const uint8_t bytes[RECORD_SIZE], rf_error **err)
{
    static const uint8_t empty[RECORD_SIZE];
    uint8_t current[RECORD_SIZE];
    if (pread(fd, current, RECORD_SIZE, offset) != RECORD_SIZE)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the protective MBR");
    if (memcmp(current, empty, RECORD_SIZE) != 0)
        return 0;
    if (pwrite(fd, bytes, RECORD_SIZE, offset) != RECORD_SIZE || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write the protective MBR");
    return 0;
}

int rf_mbr_skip_boot(int fd, rf_error **err)
{
    static const uint8_t code[RECORD_SIZE] = {0xcd, 0x18, 0xf4}; /* int 0x18; hlt. GRUB's first jump replaces it. */
    return write_if_empty(fd, 0, code, err);
}

int rf_mbr_add_boot_flag(int fd, rf_error **err)
{
    /* Type 0, one sector at LBA 0 (CHS 0/0/1): the record of xorrisofs --mbr-force-bootable. */
    static const uint8_t record[RECORD_SIZE] = {0x80, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 0, 0, 0};
    return write_if_empty(fd, SECOND_RECORD, record, err);
}
