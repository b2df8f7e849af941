/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/net_state.h"

#include "base/core/memory.h"
#include "postinstall/uplink/uplink_config.h"

#include <string.h>

static json_t *ask(rf_runner *runner, const char *const *argv)
{
    rf_autofree char *out = NULL;
    return rf_run_output(runner, argv, &out, NULL) == 0 ? json_loads(out, 0, NULL) : NULL;
}

static bool has(const json_t *object, const char *key, const char *value)
{
    const char *found = rf_json_string(object, key);
    return found && strcmp(found, value) == 0;
}

static void add_addresses(json_t *list, const json_t *link)
{
    const json_t *all = json_object_get(link, "addr_info");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *info = json_array_get(all, i);
        const char *local = rf_json_string(info, "local");
        if (!local || has(info, "scope", "host") || has(info, "scope", "link") || json_object_get(info, "tentative"))
            continue;
        rf_autofree char *address = rf_format("%s/%d", local, (int)rf_json_integer(info, "prefixlen", 0));
        json_array_append_new(list, json_pack("{s:s,s:s,s:b,s:b}", "interface", rf_json_string(link, "ifname"),
                                              "address", address, "dynamic", json_object_get(info, "dynamic") != NULL,
                                              "global", has(info, "scope", "global")));
    }
}

static void add_hop(json_t *list, const json_t *hop)
{
    const char *interface = rf_json_string(hop, "dev"), *gateway = rf_json_string(hop, "gateway");
    if (interface && gateway)
        json_array_append_new(list, json_pack("{s:s,s:s}", "interface", interface, "gateway", gateway));
}

/* Only routes of the main table lack the member "table". */
static void add_route(json_t *list, const json_t *route)
{
    const json_t *hops = json_object_get(route, "nexthops");
    if (!has(route, "dst", "default") || json_object_get(route, "table") ||
        rf_json_integer(route, "metric", 0) == RF_OTHER_NIC_METRIC)
        return;
    add_hop(list, route);
    for (size_t i = 0; i < json_array_size(hops); i++)
        add_hop(list, json_array_get(hops, i));
}

json_t *rf_net_state(rf_runner *runner)
{
    rf_autojson json_t *routes = ask(runner, RF_ARGV("ip", "-json", "route", "show", "table", "all"));
    rf_autojson json_t *links = ask(runner, RF_ARGV("ip", "-json", "address"));
    if (!links || !routes)
        return NULL;
    json_t *addresses = json_array(), *defaults = json_array();
    for (size_t i = 0; i < json_array_size(links); i++)
        add_addresses(addresses, json_array_get(links, i));
    for (size_t i = 0; i < json_array_size(routes); i++)
        add_route(defaults, json_array_get(routes, i));
    return json_pack("{s:o,s:o}", "addresses", addresses, "default_routes", defaults);
}

/* A recorded state may be malformed, so entries are checked here, for all callers. */
static bool is_on(const json_t *entry, const char *interface)
{
    return interface ? has(entry, "interface", interface) : rf_json_string(entry, "interface") != NULL;
}

const json_t *rf_net_default_route(const json_t *state, const char *interface, enum rf_family family)
{
    const json_t *routes = json_object_get(state, "default_routes");
    for (size_t i = 0; i < json_array_size(routes); i++) {
        const json_t *route = json_array_get(routes, i);
        if (is_on(route, interface) && rf_ip_family(rf_json_string(route, "gateway")) == family)
            return route;
    }
    return NULL;
}

const json_t *rf_net_next_address(const json_t *state, const char *interface, size_t *index)
{
    for (const json_t *entry; (entry = json_array_get(json_object_get(state, "addresses"), (*index)++));)
        if (is_on(entry, interface) && rf_ip_family(rf_json_string(entry, "address")))
            return entry;
    return NULL;
}

bool rf_net_has_address(const json_t *state, const char *interface)
{
    return rf_net_next_address(state, interface, &(size_t){0}) != NULL;
}

bool rf_net_has_public_address(const json_t *state, const char *interface)
{
    size_t index = 0;
    for (const json_t *entry; (entry = rf_net_next_address(state, interface, &index));)
        if (rf_ip_is_public(rf_json_string(entry, "address")))
            return true;
    return false;
}

/* Extra IPv4 addresses do not have global scope. */
static char *primary_address(const json_t *state, const char *interface, unsigned family)
{
    size_t index = 0;
    for (const json_t *entry; (entry = rf_net_next_address(state, interface, &index));) {
        const char *address = rf_json_string(entry, "address");
        if (rf_ip_family(address) == family && (family == RF_IPV6 || rf_json_true(entry, "global")))
            return rf_format("%.*s", (int)strcspn(address, "/"), address);
    }
    return NULL;
}

bool rf_net_gateway_answers(rf_runner *runner, const json_t *state, const json_t *route)
{
    const char *interface = rf_json_string(route, "interface"), *gateway = rf_json_string(route, "gateway");
    const unsigned family = rf_ip_family(gateway);
    rf_autofree char *source = primary_address(state, interface, family);
    if (!source)
        return false;
    if (family == RF_IPV6)
        return rf_run_argv(runner, RF_ARGV("ndisc6", "-1", "-n", "-q", "-r", "3", gateway, interface), NULL) == 0;
    return rf_run_argv(runner, RF_ARGV("arping", "-f", "-q", "-w", "3", "-I", interface, "-s", source, gateway),
                       NULL) == 0;
}
