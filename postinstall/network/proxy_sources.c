/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/proxy_sources.h"

#include "base/core/ip.h"
#include "base/core/memory.h"

/* A guest's probes use its own hostname, and a terminal server's users the applications of their domain. Any other
 * guest could relay requests from the internet. */
static bool is_client(const struct rf_node_guest *guest, const struct rf_node_guest *server)
{
    bool reaches = guest == server || rf_same(guest->asked->joins, server->asked->name);
    for (size_t i = 0; i < guest->asked->reach_count; i++)
        reaches |= rf_same(guest->asked->reach[i], server->asked->name);
    return reaches || (server->directory && (guest->directory == server->directory || guest == server->directory));
}

char *rf_proxy_sources_text(const struct rf_node_guest *guest)
{
    const rf_node_model *model = guest->node;
    const struct rf_sources *from = &guest->asked->public.from;
    if (!from->count)
        return rf_strdup("");
    char *text = rf_strdup("\t@refused not remote_ip 127.0.0.1 ::1");
    if (model->cluster) /* the members' probes */
        rf_append(&text, " %s", model->profile->cluster.subnet);
    for (size_t i = 0; i < model->guests_count; i++)
        if (is_client(&model->guests[i], guest))
            rf_append(&text, " %s", model->guests[i].address);
    for (size_t i = 0; i < from->count; i++)
        rf_append(&text, " %s", rf_ip_family(from->items[i]) ? from->items[i] : model->profile->access.vpn.subnet);
    rf_append(&text, "\n\trespond @refused \"Forbidden: this site is not available from {remote_host}.\" 403\n");
    return text;
}
