/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An ISO with all recipes is to stay small: providers' virtual media are slow, and some panels take no larger file. */
#pragma once

#include <stdint.h>

#define RF_ISO_MOST UINT64_C(1600000000) /* bytes */

/* What to say where the ISO is larger than `most`; NULL: it is not, or is not there. The caller frees it. */
char *rf_iso_size_note(const char *iso, uint64_t most);
