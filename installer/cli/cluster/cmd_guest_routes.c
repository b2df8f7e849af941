/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest-routes: the process of richtfest-routes.service. */
#include "installer/cli/subcommand.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/route_monitor.h"

#include <string.h>

struct options {
    const char *uri;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, uri, "connect", "URI", "connect to this libvirt URI"),
    {0}};

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autojson json_t *addresses = json_object();
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    for (int i = 0; i < count; i++) {
        const char *equals = strchr(words[i], '=');
        if (!equals)
            return rf_say_usage(self, "expected GUEST=ADDRESS, got '%s'", words[i]);
        json_object_setn_new(addresses, words[i], (size_t)(equals - words[i]), json_string(equals + 1));
    }
    rf_error *error = NULL;
    rf_route_monitor(options.uri ? options.uri : RF_LIBVIRT_URI, addresses, &error);
    return rf_say_error(error);
}

const struct rf_subcommand rf_cmd_guest_routes = {
    .name = "guest-routes",
    .usage = "[--connect URI] [GUEST=ADDRESS...]",
    .summary = "keep a host route for each running guest",
    .options = known,
    .hidden = true,
    .run = run,
};
