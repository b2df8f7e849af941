/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/vpn_only.h"

#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/network/vpn.h"

#include <string.h>

enum { FILE_MAX = 1 << 20 };

static bool has_line(const char *text, const char *line)
{
    rf_autofree char *whole = rf_format("\n%s", text ? text : ""), *wanted = rf_format("\n%s\n", line);
    return strstr(whole, wanted) != NULL;
}

/* The peers whose addresses are in the set. nft prints "elements = { 10.21.0.2, 10.21.0.3 }". */
static char *seen_peers(const char *root, rf_runner *runner)
{
    rf_autofree char *out = NULL;
    char *peers = rf_strdup("");
    if (rf_run_output(runner, RF_ARGV("nft", "list", "set", "inet", "richtfest_access", RF_VPN_SSH_SET), &out, NULL) <
        0)
        return peers;
    for (char *rest = strstr(out, "elements"), *word; (word = strsep(&rest, " ,\t\n"));) {
        rf_autofree char *peer = rf_ip_family(word) ? rf_vpn_peer_in_force(root, word) : NULL;
        if (peer)
            rf_append(&peers, "%s\n", peer);
    }
    return peers;
}

char *rf_vpn_proven_peers(const char *root, const rf_profile *profile, rf_runner *runner, bool *ret_stale)
{
    rf_autofree char *path = rf_format("%s" RF_ACCESS_VPN_USED, root), *recorded = NULL;
    rf_autofree char *seen = seen_peers(root, runner), *kept = rf_vpn_peers_kept(root, profile);
    const bool all = rf_read_file(path, FILE_MAX, &recorded, NULL, NULL) == 0 && !*recorded;
    char *proven = NULL;
    for (char *rest = kept, *peer; (peer = strsep(&rest, "\n")) && *peer;)
        if (all || has_line(recorded, peer) || has_line(seen, peer))
            rf_append(&proven, "%s\n", peer);
    for (char *rest = seen, *peer; ret_stale && (peer = strsep(&rest, "\n")) && *peer;)
        *ret_stale |= !has_line(proven, peer);
    return proven;
}
