/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/installed.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <libgen.h>
#include <string.h>

char *rf_installed_path(const char *name)
{
    rf_autofree char *program = realpath("/proc/self/exe", NULL);
    if (!program)
        return NULL;
    const char *prefix = dirname(dirname(program));
    rf_autofree char *path = rf_format("%s/share/richtfest/%s", strcmp(prefix, "/") == 0 ? "" : prefix, name);
    return rf_exists(path) ? RF_STEAL(path) : NULL;
}
