/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/error_prefix.h"

#include <string.h>

const char *rf_error_in_output(const char *output)
{
    const char *found = strstr(output, RF_ERROR_PREFIX);
    return found ? found + strlen(RF_ERROR_PREFIX) : NULL;
}
