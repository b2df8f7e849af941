/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/live_network.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/run/addresses.h"
#include "postinstall/network/http_proxy.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/net_state.h"
#include "postinstall/uplink/uplink_change.h"
#include "postinstall/uplink/uplink_config.h"
#include "postinstall/uplink/uplink_select.h"
#include "profiles/schema/uplink.h"
#include "profiles/uplink_args.h"

#include <string.h>

enum { TEXT_MAX = 65536, POLL_US = 100000 };

static const rf_node_model here = {.root = (char *)""};

/* Why the last profile's uplink failed, or NULL. Per process: a later `plan` may be for a corrected profile. */
static char *failure;

static bool is_live(void)
{
    return rf_exists(RF_LIVE_NETWORKD_PID);
}

static size_t nic_count(void)
{
    rf_autofree struct rf_card *nics = NULL;
    return rf_cards(&here, &nics);
}

static void wait_for_drivers(struct rf_session *session)
{
    for (const double end = rf_now() + rf_gateway_seconds() / 2; !nic_count() && rf_now() < end;)
        usleep(POLL_US);
    rf_run_argv(session->runner, RF_ARGV("udevadm", "settle", "--timeout=30"), NULL);
}

/* `nic` is a name or a MAC address; NULL if no NIC has it. */
static char *mac_of(const char *nic)
{
    rf_autofree struct rf_card *nics = NULL;
    const size_t count = nic ? rf_cards(&here, &nics) : 0;
    for (size_t i = 0; i < count; i++)
        if (strcmp(nics[i].name, nic) == 0 || strcasecmp(nics[i].mac, nic) == 0)
            return rf_strdup(nics[i].mac);
    return NULL;
}

/* The node keeps the arguments, and its NICs may get other names. */
static int resolve_members(const struct rf_texts *members, char **words, rf_error **err)
{
    for (size_t i = 0; i < members->count; i++) {
        const char *name = members->items[i];
        rf_autofree char *mac = mac_of(name), *all = rf_cards_text(&here);
        if (strchr(name, ':'))
            continue;
        if (!mac)
            return rf_fail(err, RF_BAD_MACHINE, "bond= names the NIC %s, but this machine has: %s", name, all);
        rf_append(words, " ifname=%s:%s", name, mac);
    }
    return 0;
}

static char *kernel_words(void)
{
    rf_autofree char *cmdline = NULL;
    rf_read_file("/proc/cmdline", TEXT_MAX, &cmdline, NULL, NULL);
    return rf_uplink_args_filter(cmdline ? cmdline : "", true);
}

static void announce(struct rf_session *session, const struct rf_uplink_files *files)
{
    const char *settings = files->text[RF_FILE_SETTINGS];
    rf_emit_message(session->events, RF_PROGRESS, "configuring the uplink: %s",
                    settings ? settings : RF_UPLINK_DEFAULT);
}

static int bring_up(struct rf_session *session, struct rf_uplink_files *files, rf_error **err)
{
    announce(session, files);
    if (rf_uplink_needs_selection(&here, files))
        return rf_uplink_select(session->runner, &here, files, true, err);
    if (rf_uplink_activate(session->runner, &here, files, err) < 0)
        return -1;
    return rf_uplink_wait(session->runner, &here, files, 0, rf_gateway_seconds(), err);
}

/* A NIC name that does not exist here, such as the usual eth0, leaves the NIC to the automatic selection. */
static int apply_arguments(struct rf_session *session, rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read("");
    rf_autouplinkargs struct rf_uplink_args args = {0};
    rf_autofree char *words = kernel_words();
    if (!*words || current.text[RF_FILE_BOOT_ARGS])
        return 0;
    wait_for_drivers(session);
    if (rf_uplink_args_parse(words, &args, err) < 0 || resolve_members(&args.uplink.bond.members, &words, err) < 0)
        return -1;
    const rf_profile bare = {.network.proxy = args.proxy};
    rf_uplink_files_set(&current, RF_FILE_BOOT_ARGS, RF_STEAL(words));
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_config(&bare, &current);
    rf_autofree char *mac = mac_of(args.nic);
    if (mac && rf_uplink_needs_selection(&here, &files))
        rf_uplink_pin(&files, mac);
    return rf_http_proxy_write("", &bare, err) < 0 ? -1 : bring_up(session, &files, err);
}

static void warn(struct rf_session *session, const rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    rf_emit_message(session->events, RF_PROGRESS, "warning: %s", why);
}

void rf_live_network_boot(struct rf_session *session)
{
    rf_autoerror rf_error *error = NULL;
    rf_autolock struct rf_lock lock = {0};
    if (is_live() && (rf_uplink_lock(&here, &lock, &error) < 0 || apply_arguments(session, &error) < 0))
        warn(session, error);
}

static bool boot_nic_is_named(const struct rf_uplink_files *files)
{
    rf_autouplinkargs struct rf_uplink_args args = {0};
    rf_uplink_args_parse(files->text[RF_FILE_BOOT_ARGS], &args, NULL);
    rf_autofree char *mac = mac_of(args.nic);
    return mac != NULL;
}

static int select_nic(struct rf_session *session, rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read("");
    const bool configured = current.text[RF_FILE_NIC] != NULL;
    rf_autouplinkfiles struct rf_uplink_files files =
        configured ? rf_uplink_files_copy(&current) : rf_uplink_config(&(rf_profile){0}, &current);
    if (!rf_uplink_needs_selection(&here, &files))
        return 0;
    return rf_uplink_select(session->runner, &here, &files, boot_nic_is_named(&files), err);
}

void rf_live_network_select(struct rf_session *session)
{
    rf_autoerror rf_error *error = NULL;
    rf_autolock struct rf_lock lock = {0};
    if (!is_live())
        return;
    rf_live_network_boot(session);
    wait_for_drivers(session);
    if (rf_uplink_lock(&here, &lock, &error) < 0 || select_nic(session, &error) < 0)
        warn(session, error);
}

/* With a single NIC, the initial DHCP already is the default uplink; a reload would cost a second lease. */
static bool is_in_effect(const struct rf_uplink_files *current, const struct rf_uplink_files *files)
{
    if (!current->text[RF_FILE_NIC])
        return nic_count() == 1 && !files->text[RF_FILE_SETTINGS] && !files->text[RF_FILE_BRIDGE];
    return rf_uplink_files_equal(current, files) && !rf_uplink_needs_selection(&here, files);
}

static int verify(struct rf_session *session, const struct rf_uplink_files *files, rf_error **err)
{
    if (rf_uplink_wait(session->runner, &here, files, 0, rf_gateway_seconds() / 6, NULL) == 0)
        return 0;
    rf_autofree char *addresses = rf_addresses_text();
    rf_emit_message(session->events, RF_WAITING, "for an address and a gateway, up to %.0f s (this machine: %s)",
                    rf_gateway_seconds(), addresses);
    if (rf_uplink_wait(session->runner, &here, files, 0, rf_gateway_seconds(), NULL) == 0 ||
        (!rf_uplink_static_families(files) && rf_uplink_has_address(session->runner, &here, files)))
        return 0; /* an isolated LAN is a warning of the preflight check */
    return rf_uplink_wait(session->runner, &here, files, 0, 0, err);
}

/* IPv6 may be up first, but the preflight check has to see the IPv4 lease. */
static void wait_for_lease(struct rf_session *session, const struct rf_uplink_files *files)
{
    for (const double end = rf_now() + rf_gateway_seconds() / 3; rf_now() < end; sleep(1))
        if (rf_uplink_has_address(session->runner, &here, files))
            return;
}

static int apply_profile(struct rf_session *session, const rf_profile *profile, rf_error **err)
{
    rf_autoerror rf_error *unusable = NULL;
    apply_arguments(session, &unusable);
    wait_for_drivers(session);
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read("");
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_config(profile, &current);
    rf_autofree char *macs = rf_uplink_macs(&profile->network.uplink), *nic = rf_card_named(&here, macs);
    if (unusable && !current.text[RF_FILE_BOOT_ARGS]) {
        *err = RF_STEAL(unusable);
        return -1;
    }
    rf_live_network_reset_proxy();
    if (profile->network.proxy && rf_http_proxy_write("", profile, err) < 0)
        return -1;
    if (!nic_count() || (macs && !nic)) /* the preflight check reports these by itself */
        return 0;
    const bool unchanged = is_in_effect(&current, &files);
    if (!unchanged && !rf_uplink_files_equal(&current, &files))
        announce(session, &files);
    if ((unchanged ? verify(session, &files, err) : rf_uplink_change(session->runner, &here, &files, err)) < 0)
        return rf_uplink_static_families(&current) && rf_uplink_uses_dhcp4(&files) && profile->network.uplink.address
                   ? rf_wrap(err, "the profile overrides ip= (remove `address: dhcp` to keep it)")
                   : -1;
    wait_for_lease(session, &files);
    return 0;
}

void rf_live_network_profile(struct rf_session *session, const rf_profile *profile)
{
    rf_autoerror rf_error *error = NULL;
    rf_autolock struct rf_lock lock = {0};
    if (!is_live())
        return;
    if (rf_uplink_lock(&here, &lock, &error) == 0)
        apply_profile(session, profile, &error);
    free(failure);
    failure = rf_error_text(error);
}

void rf_live_network_reset_proxy(void)
{
    rf_autouplinkargs struct rf_uplink_args args = {0};
    rf_autofree char *words = kernel_words();
    if (is_live() && rf_uplink_args_parse(words, &args, NULL) == 0)
        rf_http_proxy_write("", &(rf_profile){.network.proxy = args.proxy}, NULL);
}

static json_t *dns_servers(void)
{
    rf_autofree char *state = NULL;
    rf_read_file("/run/systemd/netif/state", TEXT_MAX, &state, NULL, NULL);
    rf_autofree char *servers = rf_config_value(state, "DNS");
    json_t *list = json_array();
    for (char *rest = servers; rest && *rest;)
        json_array_append_new(list, json_string(strsep(&rest, " ")));
    return list;
}

json_t *rf_network_inventory(void)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    json_t *network = rf_net_state(runner);
    if (!network)
        return NULL;
    json_object_set_new(network, "dns", dns_servers());
    if (is_live())
        json_object_set_new(network, "managed", json_true());
    if (failure)
        json_object_set_new(network, "failure", json_string(failure));
    return network;
}
