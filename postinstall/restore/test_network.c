/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/test_network.h"

#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>

#define BRIDGE "guests"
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

static int configure(struct rf_backup *backup, struct rf_test_network *network, rf_error **err)
{
    rf_runner *runner = backup->env->runner;
    rf_autofree char *node = rf_subnet_node(&backup->model->subnet);
    rf_autofree char *address = rf_format("%s/%u", node, backup->model->subnet.prefix);
    rf_autojson json_t *words = dnsmasq_arguments(backup->model);
    rf_autofree const char **argv = rf_alloc((json_array_size(words) + 1) * sizeof(*argv));
    for (size_t i = 0; i < json_array_size(words); i++)
        argv[i] = json_string_value(json_array_get(words, i));
    if (rf_run_argv(runner, RF_ARGV("ip", "link", "set", "lo", "up"), err) < 0 ||
        rf_run_argv(runner, RF_ARGV("ip", "link", "add", BRIDGE, "up", "type", "bridge"), err) < 0 ||
        rf_run_argv(runner, RF_ARGV("ip", "address", "add", address, "dev", BRIDGE), err) < 0)
        return -1;
    return rf_child_start(&(struct rf_child_command){.argv = argv}, &network->dns, err);
}

int rf_test_network_create(struct rf_backup *backup, struct rf_test_network *ret_network, rf_error **err)
{
    rf_autofd int node = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC);
    if (node < 0 || unshare(CLONE_NEWNET) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a network namespace");
    *ret_network =
        (struct rf_test_network){.created = true, .node = node, .isolated = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC)};
    node = -1;
    const int configured = configure(backup, ret_network, err);
    rf_test_network_leave(ret_network);
    return configured;
}

int rf_test_network_adopt(struct rf_backup *backup, const struct rf_test_network *network, const char *tap,
                          bool connect, rf_error **err)
{
    rf_runner *runner = backup->env->runner;
    rf_autofree char *namespace = rf_format("/proc/%d/fd/%d", (int)getpid(), network->isolated);
    if (rf_run_argv(runner, RF_ARGV("ip", "link", "set", tap, "netns", namespace), err) < 0)
        return -1;
    if (!connect)
        return 0;
    rf_test_network_enter(network);
    const int connected = rf_run_argv(runner, RF_ARGV("ip", "link", "set", tap, "master", BRIDGE, "up"), err);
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
