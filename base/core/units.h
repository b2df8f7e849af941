/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sizes and times as people write them. */
#pragma once

#include "base/core/error.h"

#include <stdint.h>
#include <time.h>

#define RF_KIB (UINT64_C(1) << 10)
#define RF_MIB (UINT64_C(1) << 20)
#define RF_GIB (UINT64_C(1) << 30)
#define RF_TIB (UINT64_C(1) << 40)

/* "4 TB", "512MiB", "1,5 tb", "24G": a number (fractions allowed), optional blanks, a unit in any case. kB, MB, GB, TB, PB
 * are powers of 1000, as disks are sold; KiB … PiB and K … P are powers of 1024, as in QEMU and LVM. Refused with
 * the cause: no unit, bits ("Gb"), thousands separators, and a comma that may be one ("8,000 GB"). */
int rf_parse_size(const char *text, uint64_t *ret_bytes, rf_error **err);

/* In its message if no cause is known. */
#define RF_NOT_A_SIZE "is not a size"

/* For a size whose dot or comma may separate thousands ("8.000 GB"): a message with both readings, which the caller
 * frees. Otherwise NULL. rf_parse_size reads such a dot as a decimal point. */
char *rf_size_ambiguity(const char *text);

/* "4.00 TB": decimal, three significant digits; for people. The caller frees it. */
char *rf_size_text(uint64_t bytes);

/* "1.5 GiB": binary; for memory and guests' disks. */
char *rf_size_text_binary(uint64_t bytes);

/* For a message that compares `bytes` with `other`: like the two above, plus the exact number if different sizes would
 * be printed alike, as in "4.00 TB (4000787030016 bytes)". The caller frees it. */
char *rf_size_text_versus(uint64_t bytes, uint64_t other);
char *rf_size_text_binary_versus(uint64_t bytes, uint64_t other);

/* "7.2 s", "3 min 05 s", "5 h 22 min", "12 days 3 h". */
char *rf_seconds_text(double seconds);

/* "2026-11-21 14:02 UTC". The caller frees it. */
char *rf_date_text(time_t date);

/* CLOCK_MONOTONIC in seconds. */
double rf_now(void);

/* "2026-11-21T15-20-05Z": sorts by time, and has no colon. The caller frees it. */
char *rf_time_in_name(time_t when);
