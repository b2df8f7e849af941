/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/test_network.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/run/argv.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>

#define BRIDGE "guests"
#define NAMED "/run/netns/%s"
#define UNIT "richtfest-dns-%s.service"
#define OWN_NAMESPACE "/proc/thread-self/ns/net"

/* In the wrong namespace, a probe would pass by reaching the production guest. */
static void switch_to(int namespace)
{
    if (setns(namespace, CLONE_NEWNET) < 0)
        abort();
}

void rf_test_network_enter(const struct rf_test_network *network)
{
    switch_to(network->isolated);
}

void rf_test_network_leave(const struct rf_test_network *network)
{
    switch_to(network->node);
}

static json_t *dnsmasq_arguments(const rf_node_model *model)
{
    rf_autofree char *node = rf_subnet_node(&model->subnet);
    json_t *words =
        json_pack("[s,s,s,s,s,s,s,o]", "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
                  "--leasefile-ro", "--quiet-dhcp", json_sprintf("--dhcp-range=%s,static", node));
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        json_array_append_new(words, json_sprintf("--dhcp-host=%s,%s", guest->mac, guest->address));
        json_array_append_new(words,
                              json_sprintf("--host-record=%s,%s,%s", guest->fqdn, guest->asked->name, guest->address));
        if (guest->zone)
            json_array_append_new(words, json_sprintf("--server=/%s/%s", guest->zone, guest->address));
    }
    return words;
}

static int start_dnsmasq(const rf_node_model *model, struct rf_test_network *network, rf_error **err)
{
    rf_autojson json_t *words = dnsmasq_arguments(model);
    rf_autofree char *unit = rf_format("--unit=" UNIT, network->name ?: "");
    rf_autofree char *namespace = rf_format("--property=NetworkNamespacePath=" NAMED, network->name ?: "");
    rf_autoargv struct rf_argv argv = {0};
    if (network->name)
        rf_argv_list(&argv, RF_ARGV("systemd-run", "--quiet", "--collect", unit, namespace));
    for (size_t i = 0; i < json_array_size(words); i++)
        rf_argv_add(&argv, json_string_value(json_array_get(words, i)));
    if (network->name)
        return rf_argv_run(network->runner, &argv, 0, err);
    rf_argv_add(&argv, NULL);
    return rf_child_start(&(struct rf_child_command){.argv = argv.words}, &network->dns, err);
}

static int configure(const rf_node_model *model, struct rf_test_network *network, rf_error **err)
{
    rf_runner *runner = network->runner;
    rf_autofree char *node = rf_subnet_node(&model->subnet), *thread = rf_format("%d", (int)gettid());
    rf_autofree char *address = rf_format("%s/%u", node, model->subnet.prefix);
    if ((network->name && rf_run_argv(runner, RF_ARGV("ip", "netns", "attach", network->name, thread), err) < 0) ||
        rf_run_argv(runner, RF_ARGV("ip", "link", "set", "lo", "up"), err) < 0 ||
        rf_run_argv(runner, RF_ARGV("ip", "link", "add", BRIDGE, "up", "type", "bridge"), err) < 0 ||
        rf_run_argv(runner, RF_ARGV("ip", "address", "add", address, "dev", BRIDGE), err) < 0)
        return -1;
    return start_dnsmasq(model, network, err);
}

int rf_test_network_create(const rf_node_model *model, rf_runner *runner, const char *name,
                           struct rf_test_network *ret_network, rf_error **err)
{
    rf_autofd int node = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC);
    if (node < 0 || unshare(CLONE_NEWNET) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a network namespace");
    *ret_network = (struct rf_test_network){.created = true,
                                            .node = node,
                                            .isolated = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC),
                                            .runner = runner,
                                            .name = name};
    node = -1;
    const int configured = configure(model, ret_network, err);
    rf_test_network_leave(ret_network);
    return configured;
}

/* A restore test and a trial may start at the same time, and an interrupted trial keeps its devices. */
static char *tap_name(const struct rf_test_network *network, unsigned number)
{
    return network->name ? rf_format("rfc-%d-%u", (int)getpid(), number) : rf_format("rft-%u", number);
}

char *rf_test_network_new_tap(struct rf_test_network *network)
{
    return tap_name(network, network->taps++);
}

int rf_test_network_adopt(struct rf_test_network *network, rf_error **err)
{
    rf_autofree char *namespace = rf_format("/proc/%d/fd/%d", (int)getpid(), network->isolated);
    rf_autofree char *first = tap_name(network, network->adopted);
    while (network->adopted < network->taps) {
        rf_autofree char *tap = tap_name(network, network->adopted++);
        if (rf_run_argv(network->runner, RF_ARGV("ip", "link", "set", tap, "netns", namespace), err) < 0)
            return -1;
    }
    rf_test_network_enter(network);
    const int connected =
        rf_run_argv(network->runner, RF_ARGV("ip", "link", "set", first, "master", BRIDGE, "up"), err);
    rf_test_network_leave(network);
    return connected;
}

void rf_test_network_close(struct rf_test_network *network)
{
    if (!network->created)
        return;
    rf_child_close(&network->dns);
    rf_guard_fd(&network->node);
    rf_guard_fd(&network->isolated);
    *network = (struct rf_test_network){0};
}

bool rf_test_network_exists(const char *name)
{
    rf_autofree char *path = rf_format(NAMED, name);
    return rf_exists(path);
}

json_t *rf_test_network_list(const char *suffix)
{
    rf_autofree char *pattern = rf_format(NAMED "%s", "*", suffix);
    json_t *names = json_array();
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);)
        json_array_append_new(names, json_string(found.name));
    return names;
}

int rf_test_network_delete(rf_runner *runner, const char *name, rf_error **err)
{
    rf_autofree char *unit = rf_format(UNIT, name);
    rf_run_service(runner, RF_ARGV("systemctl", "stop", unit), NULL); /* it may never have started */
    return rf_test_network_exists(name) ? rf_run_argv(runner, RF_ARGV("ip", "netns", "delete", name), err) : 0;
}
