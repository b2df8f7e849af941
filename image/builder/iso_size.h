/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A warning for an ISO that providers' panels or virtual DVD drives may reject. */
#pragma once

#include <stdint.h>

#define RF_ISO_MOST UINT64_C(4000000000) /* bytes; see docs/how-to/build-the-iso.md#size */

/* What to say where the ISO is larger than `most`; NULL: it is not, or is not there. The caller frees it. */
char *rf_iso_size_note(const char *iso, uint64_t most);
