/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/uplink_activate.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/links.h"
#include "postinstall/uplink/net_state.h"
#include "postinstall/uplink/uplink_config.h"

#include <signal.h>
#include <string.h>

enum { GATEWAY_SECONDS = 60, POLL_US = 300000 };

double rf_gateway_seconds(void)
{
    const char *text = getenv("RICHTFEST_GATEWAY_SECONDS");
    const double seconds = text ? strtod(text, NULL) : 0;
    return seconds > 0 ? seconds : GATEWAY_SECONDS;
}

/* SIGHUP would end a networkd that is still starting; it writes its state file once it handles the signal. */
static int signal_networkd(const rf_node_model *node, pid_t pid, rf_error **err)
{
    rf_autofree char *ready = rf_node_path(node, "/run/systemd/netif/state");
    for (const double end = rf_now() + GATEWAY_SECONDS; !rf_exists(ready) && rf_now() < end;)
        usleep(POLL_US);
    if (pid <= 1 || kill(pid, SIGHUP) < 0)
        return rf_fail(err, RF_FAILED, "systemd-networkd is not running; see /run/networkd.log");
    sleep(1); /* unlike networkctl, a signal returns before the old configuration is dropped */
    return 0;
}

static int reload(rf_runner *runner, const rf_node_model *node, rf_error **err)
{
    rf_autofree char *path = rf_node_path(node, RF_LIVE_NETWORKD_PID), *pid = rf_read_line(path);
    if (pid)
        return signal_networkd(node, (pid_t)strtol(pid, NULL, 10), err);
    return rf_run_argv(runner, RF_ARGV("networkctl", "reload"), err);
}

/* networkd neither removes an existing interface nor changes its parent, VLAN ID or bonding mode. */
static void delete_netdev(rf_runner *runner, const char *netdev)
{
    rf_autofree char *name = rf_config_value(netdev, "Name");
    if (name)
        rf_run_argv(runner, RF_ARGV("ip", "link", "delete", "dev", name), NULL);
}

static void delete_stale(rf_runner *runner, const struct rf_uplink_files *old, const struct rf_uplink_files *files)
{
    const bool same_base =
        rf_uplink_file_equal(old, files, RF_FILE_NIC) && rf_uplink_file_equal(old, files, RF_FILE_FALLBACK_NIC);
    const bool same_bond = rf_uplink_file_equal(old, files, RF_FILE_BOND_NETDEV);
    if (!same_base || !same_bond || !rf_uplink_file_equal(old, files, RF_FILE_VLAN_NETDEV))
        delete_netdev(runner, old->text[RF_FILE_VLAN_NETDEV]);
    for (unsigned i = RF_FILE_LINKS + RF_LINK_NETDEV; i <= RF_FILE_LINKS_LAST; i += RF_LINK_FILES)
        if (old->text[i] && !rf_links_keep_vlan(old, files, old->text[i]))
            delete_netdev(runner, old->text[i]);
    if (!same_bond)
        delete_netdev(runner, old->text[RF_FILE_BOND_NETDEV]);
    if (!files->text[RF_FILE_BRIDGE_NETDEV])
        delete_netdev(runner, old->text[RF_FILE_BRIDGE_NETDEV]);
}

/* The interface that a network file matches; NULL if it matches several, "" if its NIC is missing. */
static char *interface_of(const rf_node_model *node, const char *text)
{
    rf_autofree char *name = rf_config_value(text, "Name"), *mac = rf_config_value(text, "PermanentMACAddress");
    if (!mac)
        return name && !strpbrk(name, "* ") ? RF_STEAL(name) : NULL;
    char *nic = rf_card_named(node, mac);
    return nic ? nic : rf_strdup("");
}

/* networkd leaves an MTU in place when its setting is removed. */
static void reset_mtu(rf_runner *runner, const rf_node_model *node, const char *old, const char *text)
{
    rf_autofree char *had = rf_config_value(old, "MTUBytes"), *has = rf_config_value(text, "MTUBytes");
    rf_autofree char *name = interface_of(node, old), *next = interface_of(node, text);
    rf_autofree struct rf_card *nics = NULL;
    if (!had || (has && (!name || !next || strcmp(name, next) == 0)))
        return;
    const size_t count = name ? 1 : rf_cards(node, &nics);
    for (size_t i = 0; i < count; i++)
        rf_run_argv(runner, RF_ARGV("ip", "link", "set", "dev", name ? name : nics[i].name, "mtu", "1500"), NULL);
}

int rf_uplink_activate(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files,
                       rf_error **err)
{
    static const enum rf_uplink_file layers[] = {RF_FILE_NIC, RF_FILE_BOND, RF_FILE_BRIDGE};
    rf_autouplinkfiles struct rf_uplink_files old = rf_uplink_files_read(node->root);
    if (rf_uplink_files_write(node->root, files, err) < 0)
        return -1;
    delete_stale(runner, &old, files);
    for (size_t i = 0; i < RF_COUNT(layers); i++)
        reset_mtu(runner, node, old.text[layers[i]], files->text[layers[i]]);
    return reload(runner, node, err);
}

static char *configured(const struct rf_uplink_files *files, const char *key, enum rf_family family)
{
    const char *cursor = rf_uplink_files_top(files);
    for (char *value; (value = rf_config_next(&cursor, key)); free(value))
        if (rf_ip_family(value) == family)
            return value;
    return NULL;
}

/* `address`: NULL for any lease. */
static bool is_assigned(const json_t *state, const char *interface, const char *address)
{
    size_t index = 0;
    for (const json_t *entry; (entry = rf_net_next_address(state, interface, &index));) {
        const char *found = rf_json_string(entry, "address");
        if (address ? rf_ip_equal(found, address) : rf_ip_family(found) == RF_IPV4 && rf_json_true(entry, "dynamic"))
            return true;
    }
    return false;
}

/* Compares with the files first: right after a reload, the previous gateway may still answer. */
static int check_family(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files,
                        const json_t *state, enum rf_family family, rf_error **err)
{
    rf_autofree char *interface = interface_of(node, rf_uplink_files_top(files));
    rf_autofree char *address = configured(files, "Address", family), *gateway = configured(files, "Gateway", family);
    const json_t *route = rf_net_default_route(state, interface, family);
    if (family == RF_IPV4 && rf_uplink_uses_dhcp4(files) && !is_assigned(state, interface, NULL))
        return rf_fail(err, RF_BAD_MACHINE, "no DHCP server offered an address");
    if (address && !is_assigned(state, interface, address))
        return rf_fail(err, RF_BAD_MACHINE, "cannot assign %s (no carrier, or another host has it)", address);
    if (!route || (gateway && !rf_ip_equal(gateway, rf_json_string(route, "gateway"))))
        return rf_fail(err, RF_BAD_MACHINE, "there is no IPv%d default route", family == RF_IPV4 ? 4 : 6);
    if (!rf_net_gateway_answers(runner, state, route))
        return rf_fail(err, RF_BAD_MACHINE, "gateway %s does not answer on %s", rf_json_string(route, "gateway"),
                       rf_json_string(route, "interface"));
    return 0;
}

unsigned rf_uplink_reachable(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files,
                             unsigned families)
{
    rf_autojson json_t *state = rf_net_state(runner);
    unsigned reachable = 0;
    for (unsigned family = RF_IPV4; family <= RF_IPV6; family <<= 1)
        if ((family & families) && check_family(runner, node, files, state, family, NULL) == 0)
            reachable |= family;
    return reachable;
}

/* A router advertisement on the wrong network must not pass for a static gateway. */
static unsigned sufficient_families(const struct rf_uplink_files *files)
{
    const unsigned fixed = rf_uplink_static_families(files);
    return fixed ? fixed : rf_uplink_enabled_families(files);
}

static int check(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files, unsigned required,
                 rf_error **err)
{
    rf_autojson json_t *state = rf_net_state(runner);
    rf_autoerror rf_error *first = NULL;
    const unsigned families = required ? required : sufficient_families(files);
    for (unsigned family = RF_IPV4; family <= RF_IPV6; family <<= 1)
        if ((family & families) && check_family(runner, node, files, state, family, first ? NULL : &first) == 0 &&
            !required)
            return 0;
    if (!first)
        return 0;
    if (err)
        *err = RF_STEAL(first);
    return -1;
}

int rf_uplink_wait(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files, unsigned required,
                   double seconds, rf_error **err)
{
    for (const double end = rf_now() + seconds; rf_now() < end; usleep(POLL_US))
        if (check(runner, node, files, required, NULL) == 0)
            return 0;
    return check(runner, node, files, required, err);
}

bool rf_uplink_has_address(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *files)
{
    rf_autojson json_t *state = rf_net_state(runner);
    rf_autofree char *interface = interface_of(node, rf_uplink_files_top(files));
    return rf_uplink_uses_dhcp4(files) ? is_assigned(state, interface, NULL) : rf_net_has_address(state, interface);
}
