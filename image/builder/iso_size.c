/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/builder/iso_size.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <sys/stat.h>

char *rf_iso_size_note(const char *iso, uint64_t most)
{
    struct stat status;
    if (stat(iso, &status) < 0 || (uint64_t)status.st_size <= most)
        return NULL;
    rf_autofree char *size = rf_size_text_versus((uint64_t)status.st_size, most),
                     *limit = rf_size_text_versus(most, (uint64_t)status.st_size);
    return rf_format("%s is %s, more than %s: providers' virtual media are slow, and some reject an ISO of this size; "
                     "use `--recipe NAME,NAME` to include only the required guest images",
                     iso, size, limit);
}
