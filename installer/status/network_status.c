/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/network_status.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/net_state.h"
#include "postinstall/uplink/uplink_config.h"

#include <string.h>
#include <sys/timex.h>

enum { UNSYNCHRONIZED_US = 16000000 }; /* the kernel's ceiling for the clock's error; timedatectl tests the same */

#define REMEDY "check `networkctl status` and network.uplink"

static json_t *probe_routes(rf_runner *runner)
{
    rf_autojson json_t *state = rf_net_state(runner);
    json_t *routes = json_object_get(state, "default_routes");
    for (size_t i = 0; i < json_array_size(routes); i++) {
        json_t *route = json_array_get(routes, i);
        json_object_set_new(route, "reachable", json_boolean(rf_net_gateway_answers(runner, state, route)));
    }
    return routes ? json_incref(routes) : json_array();
}

static unsigned reachable_families(const json_t *routes)
{
    unsigned families = 0;
    for (size_t i = 0; i < json_array_size(routes); i++)
        if (rf_json_true(json_array_get(routes, i), "reachable"))
            families |= rf_ip_family(rf_json_string(json_array_get(routes, i), "gateway"));
    return families;
}

/* A working IPv6 route does not make up for IPv4, which the guests and most clients use. */
static char *problem_of(const json_t *routes)
{
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read("");
    const unsigned reachable = reachable_families(routes);
    if (!json_array_size(routes))
        return rf_strdup("the node has no default route; " REMEDY);
    if (!reachable)
        return rf_strdup("the gateway does not answer; " REMEDY);
    if (rf_uplink_enabled_families(&files) & ~reachable & RF_IPV4)
        return rf_strdup("the node has no working IPv4 default route; " REMEDY " (`address: none` for IPv6 only)");
    return NULL;
}

char *rf_network_problem(rf_runner *runner, double seconds)
{
    for (const double end = rf_now() + seconds;; sleep(1)) {
        rf_autojson json_t *routes = probe_routes(runner);
        rf_autofree char *problem = problem_of(routes);
        if (!problem || rf_now() >= end)
            return RF_STEAL(problem);
    }
}

static void warn_of_routes(json_t *warnings, const json_t *routes)
{
    const char *first = rf_json_string(json_array_get(routes, 0), "interface");
    for (size_t i = 1; i < json_array_size(routes); i++) {
        const char *other = rf_json_string(json_array_get(routes, i), "interface");
        if (strcmp(first, other) == 0)
            continue;
        json_array_append_new(
            warnings, json_sprintf("both %s and %s hold a default route; set network.uplink.match.mac", first, other));
        return;
    }
}

static void warn_of_bond(json_t *warnings)
{
    static const rf_node_model here = {.root = (char *)""};
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read("");
    rf_autofree char *members = files.text[RF_FILE_BOND] ? rf_uplink_files_macs(&files) : NULL;
    for (char *rest = members; rest;) {
        const char *mac = strsep(&rest, " ");
        rf_autofree char *nic = rf_card_named(&here, mac);
        if (!nic || !rf_card_carrier(&here, nic))
            json_array_append_new(warnings,
                                  json_sprintf("bond member %s %s", mac, nic ? "has no carrier" : "is missing"));
    }
}

json_t *rf_network_status(void)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    json_t *routes = probe_routes(runner), *warnings = json_array();
    rf_autofree char *problem = problem_of(routes);
    struct timex clock = {0};
    const bool synchronized = adjtimex(&clock) >= 0 && clock.maxerror < UNSYNCHRONIZED_US;
    warn_of_routes(warnings, routes);
    warn_of_bond(warnings);
    if (!synchronized)
        json_array_append_new(warnings, json_string("the clock is not synchronized; check `chronyc sources`, and set "
                                                    "network.uplink.ntp if outgoing NTP is blocked"));
    return json_pack("{s:b,s:s?,s:o,s:b,s:o}", "healthy", !problem, "problem", problem, "default_routes", routes,
                     "clock_synchronized", synchronized, "warnings", warnings);
}

char *rf_network_status_text(const json_t *status)
{
    const json_t *routes = json_object_get(status, "default_routes"), *warnings = json_object_get(status, "warnings");
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(routes); i++) {
        const json_t *route = json_array_get(routes, i);
        rf_append(&text, "Default route via %s on %s%s\n", rf_json_string(route, "gateway"),
                  rf_json_string(route, "interface"), rf_json_true(route, "reachable") ? "" : ": no answer");
    }
    if (rf_json_string(status, "problem"))
        rf_append(&text, "Error: %s\n", rf_json_string(status, "problem"));
    for (size_t i = 0; i < json_array_size(warnings); i++)
        rf_append(&text, "Warning: %s\n", json_string_value(json_array_get(warnings, i)));
    return text;
}
