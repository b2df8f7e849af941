/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/public_network.h"

#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "postinstall/model/ipv6.h"
#include "postinstall/model/record.h"
#include "postinstall/network/public_rules.h"
#include "postinstall/network/udp_flows.h"
#include "postinstall/uplink/net_state.h"
#include "profiles/schema/public.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define IPV6_SETTINGS "/proc/sys/net/ipv6/conf/"

struct sync {
    const char *root;
    rf_runner *runner;
    const json_t *wanted, *active;
    bool holds;      /* this node has the public addresses */
    bool check_only; /* fail instead of changing anything */
    const char *uplink;
};

static const char *text_at(const json_t *object, const char *key, size_t index)
{
    return json_string_value(json_array_get(json_object_get(object, key), index));
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return rf_json_contains(json_object_get(object, key), text);
}

static bool prints_anything(rf_runner *runner, const char *const *argv)
{
    rf_autofree char *output = NULL;
    return rf_run_output(runner, argv, &output, NULL) == 0 && *output;
}

static bool has_address(rf_runner *runner, const char *device, const char *address)
{
    rf_autofree char *host = rf_format("%.*s", (int)strcspn(address, "/"), address);
    return prints_anything(runner, RF_ARGV("ip", "-oneline", "address", "show", "dev", device, "to", host));
}

static int ensure(const struct sync *sync, bool present, const char *what, const char *const *argv, rf_error **err)
{
    if (present)
        return 0;
    if (sync->check_only)
        return rf_fail(err, RF_FAILED, "%s is missing", what);
    return rf_run_argv(sync->runner, argv, err) < 0 ? rf_wrap(err, "cannot add %s", what) : 0;
}

static int ensure_setting(const struct sync *sync, const char *name, const char *value, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" IPV6_SETTINGS "%s", sync->root, name), *now = rf_read_line(path);
    if (rf_same(now, value))
        return 0;
    if (sync->check_only)
        return rf_fail(err, RF_FAILED, "%s is not %s", path, value);
    rf_autofd int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || write(fd, value, strlen(value)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot set %s", path);
    return 0;
}

/* On lo, networkd leaves an address alone, and the node never uses it for its own connections. Linux answers ARP for it
 * on every interface, but neighbour discovery only as a proxy. A router may still know another node's MAC address. */
static int hold_address(const struct sync *sync, const char *address, rf_error **err)
{
    rf_autofree char *what = rf_format("the public address %s", address);
    const bool present = has_address(sync->runner, "lo", address);
    if (rf_ip_family(address) == RF_IPV4) {
        if (ensure(sync, present, what, RF_ARGV("ip", "address", "replace", address, "dev", "lo", "scope", "host"),
                   err) < 0)
            return -1;
        if (!present && sync->uplink)
            rf_run_argv(sync->runner, RF_ARGV("arping", "-U", "-c", "1", "-I", sync->uplink, address), NULL);
        return 0;
    }
    if (ensure(sync, present, what, RF_ARGV("ip", "address", "replace", address, "dev", "lo", "preferred_lft", "0"),
               err) < 0 ||
        ensure_setting(sync, "all/proxy_ndp", "1", err) < 0)
        return -1;
    if (!sync->uplink)
        return 0;
    rf_append(&what, " on %s", sync->uplink);
    const char *const *show = RF_ARGV("ip", "neighbour", "show", "proxy", address, "dev", sync->uplink);
    return ensure(sync, prints_anything(sync->runner, show), what,
                  RF_ARGV("ip", "neighbour", "replace", "proxy", address, "dev", sync->uplink), err);
}

static int hold_addresses(const struct sync *sync, rf_error **err)
{
    const char *address;
    for (size_t i = 0; sync->holds && (address = text_at(sync->wanted, "addresses", i)); i++)
        if (hold_address(sync, address, err) < 0)
            return -1;
    return 0;
}

/* libvirt disables IPv6 on its bridge. With an address in the network's XML, it would advertise it to every guest. */
static int route_ipv6(const struct sync *sync, rf_error **err)
{
    const char *const addresses[] = {RF_GUEST_GATEWAY6 "/64", rf_json_string(sync->wanted, "router6")};
    if (!addresses[1])
        return 0;
    if (ensure_setting(sync, RF_NETWORK_BRIDGE "/accept_ra", "0", err) < 0 ||
        ensure_setting(sync, RF_NETWORK_BRIDGE "/disable_ipv6", "0", err) < 0 ||
        ensure_setting(sync, "all/forwarding", "1", err) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(addresses); i++)
        if (ensure(sync, has_address(sync->runner, RF_NETWORK_BRIDGE, addresses[i]), "the guests' IPv6 gateway",
                   RF_ARGV("ip", "address", "replace", addresses[i], "dev", RF_NETWORK_BRIDGE, "nodad"), err) < 0)
            return -1;
    return 0;
}

/* BIRD fills the table; on the front, the throw route leads back to the main one. networkd deletes foreign rules and
 * routes unless their protocol is `kernel`. */
static int route_to_front(const struct sync *sync, rf_error **err)
{
    rf_runner *runner = sync->runner;
    if (!rf_json_string(sync->wanted, "front"))
        return 0;
    if (ensure(sync, prints_anything(runner, RF_ARGV("ip", "rule", "show", "table", RF_PUBLIC_TABLE)),
               "the public guests' routing rule",
               RF_ARGV("ip", "rule", "add", "priority", RF_PUBLIC_TABLE, "fwmark", RF_PUBLIC_MARK, "table",
                       RF_PUBLIC_TABLE, "protocol", "kernel"),
               err) < 0)
        return -1;
    const char *const *show = RF_ARGV("ip", "route", "show", "table", RF_PUBLIC_TABLE, "type", "throw");
    return ensure(sync, !sync->holds || prints_anything(runner, show), "the public guests' default route",
                  RF_ARGV("ip", "route", "replace", "throw", "default", "table", RF_PUBLIC_TABLE, "metric", "1",
                          "protocol", "kernel"),
                  err);
}

static int provide(const struct sync *sync, rf_error **err)
{
    return route_to_front(sync, err) < 0 || hold_addresses(sync, err) < 0 ? -1 : route_ipv6(sync, err);
}

/* What is gone already makes these commands fail. */
static void withdraw(const struct sync *sync)
{
    const bool held = rf_json_true(sync->active, "holds");
    const char *address;
    for (size_t i = 0; held && (address = text_at(sync->active, "addresses", i)); i++) {
        if (sync->holds && has_text(sync->wanted, "addresses", address))
            continue;
        rf_autofree char *host = rf_format("%s/%d", address, rf_ip_family(address) == RF_IPV4 ? 32 : 128);
        rf_run_argv(sync->runner, RF_ARGV("ip", "address", "delete", host, "dev", "lo"), NULL);
        if (rf_ip_family(address) == RF_IPV6 && sync->uplink)
            rf_run_argv(sync->runner, RF_ARGV("ip", "neighbour", "delete", "proxy", address, "dev", sync->uplink),
                        NULL);
    }
    if (held && rf_json_string(sync->active, "front") && !(sync->holds && rf_json_string(sync->wanted, "front")))
        rf_run_argv(sync->runner, RF_ARGV("ip", "route", "delete", "throw", "default", "table", RF_PUBLIC_TABLE), NULL);
    if (rf_json_string(sync->active, "router6") && !rf_json_string(sync->wanted, "router6"))
        ensure_setting(sync, RF_NETWORK_BRIDGE "/disable_ipv6", "1", NULL);
}

static void forget_changed_sources(rf_runner *runner, const json_t *from, const json_t *other)
{
    const char *pair;
    for (size_t i = 0; (pair = text_at(from, "sources", i)); i++) {
        rf_autofree char *guest = rf_format("%.*s", (int)strcspn(pair, " "), pair);
        if (!has_text(other, "sources", pair))
            rf_run_argv(runner, RF_ARGV("conntrack", "--delete", "--proto", "udp", "--orig-src", guest), NULL);
    }
}

/* Conntrack entries keep their translation after a change. Deleting fails if it finds no entry. */
static int forget_translations(const struct sync *sync, rf_error **err)
{
    rf_runner *runner = sync->runner;
    const bool front_moved = rf_json_string(sync->wanted, "front") && rf_json_string(sync->active, "front") &&
                             sync->holds != rf_json_true(sync->active, "holds");
    const char *text;
    for (size_t i = 0; front_moved && (text = text_at(sync->wanted, "guests", i)); i++) {
        rf_run_argv(runner, RF_ARGV("conntrack", "--delete", "--orig-src", text), NULL);
        rf_run_argv(runner, RF_ARGV("conntrack", "--delete", "--reply-src", text), NULL);
    }
    forget_changed_sources(runner, sync->wanted, sync->active);
    forget_changed_sources(runner, sync->active, sync->wanted);
    const json_t *udp = json_object_get(sync->wanted, "udp");
    if (!json_array_size(udp) || json_equal(udp, json_object_get(sync->active, "udp")))
        return 0;
    return rf_udp_flows_redirect(runner, sync->wanted, err);
}

/* The front unit's directory is still there while it stops, but its address is not. */
static struct sync sync_of(const char *root, rf_runner *runner, const json_t *wanted, const json_t *network)
{
    const char *front = rf_json_string(wanted, "front");
    const json_t *route = rf_net_default_route(network, NULL, RF_IPV4) ?: rf_net_default_route(network, NULL, RF_IPV6);
    return (struct sync){.root = root,
                         .runner = runner,
                         .wanted = wanted,
                         .holds = wanted && (!front || has_address(runner, "lo", front)),
                         .uplink = rf_json_string(route, "interface")};
}

int rf_public_network_sync(const char *root, rf_runner *runner, rf_error **err)
{
    const struct rf_record record = rf_record(root, RF_REC_PUBLIC, NULL);
    const struct rf_record in_effect = rf_record(root, RF_REC_PUBLIC_ACTIVE, NULL);
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *wanted = NULL;
    if (!rf_record_exists(record) && !rf_record_exists(in_effect))
        return 0;
    if (rf_record_lock(rf_record(root, RF_LOCK_PUBLIC, NULL), "public addresses", &lock, err) < 0 ||
        rf_record_read(record, &wanted, err) < 0)
        return -1;
    rf_autojson json_t *active = rf_record_load(in_effect), *network = rf_net_state(runner);
    struct sync sync = sync_of(root, runner, wanted, network);
    sync.active = active;
    withdraw(&sync);
    const int provided = provide(&sync, err);
    const int done = forget_translations(&sync, provided < 0 ? NULL : err) ?: provided;
    json_object_set_new(wanted, "holds", json_boolean(sync.holds));
    rf_error **first = done < 0 ? NULL : err;
    return (wanted ? rf_record_save(in_effect, wanted, first) : rf_record_remove(in_effect, first)) < 0 ? -1 : done;
}

char *rf_public_network_problem(const char *root, rf_runner *runner)
{
    rf_autoerror rf_error *problem = NULL;
    rf_autojson json_t *wanted = NULL;
    if (rf_record_read(rf_record(root, RF_REC_PUBLIC, NULL), &wanted, &problem) <= 0)
        return rf_error_text(problem);
    rf_autojson json_t *network = rf_net_state(runner);
    struct sync sync = sync_of(root, runner, wanted, network);
    sync.check_only = true;
    const char *const *list = RF_ARGV("nft", "list", "chain", "inet", "richtfest_guests", "public_connections");
    if (ensure(&sync, prints_anything(runner, list), "the firewall table richtfest_guests", NULL, &problem) == 0)
        provide(&sync, &problem);
    return rf_error_text(problem);
}
