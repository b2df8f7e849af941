/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/rootfs/sources.h"

#include "base/core/memory.h"
#include "image/rootfs/tree.h"

#include <string.h>

char *rf_sources_public(const char *suite, const char *security)
{
    return rf_format("deb [signed-by=" RF_DEBIAN_KEYRING "] " RF_DEBIAN_ARCHIVE " %s main\n"
                     "deb [signed-by=" RF_DEBIAN_KEYRING "] " RF_DEBIAN_ARCHIVE " %s-updates main\n"
                     "deb [signed-by=" RF_DEBIAN_KEYRING "] %s %s-security main\n",
                     suite, suite, security ? security : RF_DEBIAN_SECURITY, suite);
}

char *rf_sources_for_node(const char *sources, bool firmware, bool contrib)
{
    rf_autofree char *copy = rf_strdup(sources);
    char *text = rf_strdup("");
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));)
        if (*line)
            rf_append(&text, "%s%s%s\n", line, contrib ? " contrib" : "", firmware ? " non-free-firmware" : "");
    return text;
}

int rf_sources_install(const char *root, const char *sources, time_t date, rf_error **err)
{
    return rf_tree_put(root, "/etc/apt/sources.list", sources, 0644, date, err);
}
