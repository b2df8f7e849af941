/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest-routes: the process of richtfest-routes.service. */
#include "installer/cli/frame.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/route_monitor.h"

#include <string.h>

struct options {
    const char *uri;
};

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *addresses = json_object();
    for (int i = 0; i < call->count; i++) {
        const char *equals = strchr(call->words[i], '=');
        if (!equals)
            return rf_usage(call, "expected GUEST=ADDRESS, got '%s'", call->words[i]);
        json_object_setn_new(addresses, call->words[i], (size_t)(equals - call->words[i]), json_string(equals + 1));
    }
    rf_route_monitor(options->uri ? options->uri : RF_LIBVIRT_URI, addresses, err);
    return -1;
}

const struct rf_subcommand rf_cmd_guest_routes = {
    RF_HIDDEN_COMMAND("guest-routes", "[--connect URI] [GUEST=ADDRESS...]", run),
    .summary = "keep a host route for each running guest",
    RF_OPTIONS(RF_TEXT(uri, "connect", "URI", "connect to this libvirt URI")),
    .words.max = RF_MANY,
    .effects = RF_CHANGES_NODE,
};
