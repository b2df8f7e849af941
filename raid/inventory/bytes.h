/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Numbers as they lie on disks, little endian and at any place. */
#pragma once

#include <endian.h>
#include <stdint.h>
#include <string.h>

static inline uint32_t rf_le32(const unsigned char *at)
{
    uint32_t value;
    memcpy(&value, at, sizeof(value));
    return le32toh(value);
}

static inline uint64_t rf_le64(const unsigned char *at)
{
    uint64_t value;
    memcpy(&value, at, sizeof(value));
    return le64toh(value);
}
