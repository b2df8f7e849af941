/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/protected.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "postinstall/network/sources.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>

static void add_service(json_t *hosts, const char *host, int port)
{
    if (!json_object_get(hosts, host))
        json_object_set_new(hosts, host, json_array());
    json_array_append_new(json_object_get(hosts, host), json_integer(port));
}

static void add_member(json_t *hosts, const char *endpoint)
{
    const int ports[] = {22, RF_CLUSTER_SSH_PORT, 9090, atoi(RF_METRICS_PORT)};
    for (size_t i = 0; endpoint && i < RF_COUNT(ports); i++)
        add_service(hosts, endpoint, ports[i]);
}

static void add_tang(json_t *hosts, const char *url)
{
    rf_autofree char *host = url ? rf_url_host(url) : NULL;
    if (!host || *host == '[') /* guests have no IPv6 */
        return;
    char *port = host;
    strsep(&port, ":");
    add_service(hosts, host, port ? atoi(port) : strncmp(url, "https:", strlen("https:")) == 0 ? 443 : 80);
}

/* {HOST: [PORT, ...]} */
static json_t *services(const rf_profile *profile)
{
    json_t *hosts = json_object();
    add_tang(hosts, profile->storage.encryption.tang.url);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        add_member(hosts, profile->cluster.nodes[i].endpoint);
    add_member(hosts, profile->cluster.witness.endpoint);
    return hosts;
}

static void append_elements(char **list, const char *address, const json_t *ports)
{
    for (size_t i = 0; i < json_array_size(ports); i++)
        rf_append(list, "%s%s . %d", *list ? ", " : "", address, (int)json_integer_value(json_array_get(ports, i)));
}

void rf_protected_set(char **text, const rf_profile *profile)
{
    rf_autojson json_t *hosts = services(profile);
    rf_autofree char *list = NULL;
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        if (rf_ip_family(host) == RF_IPV4)
            append_elements(&list, host, ports);
    }
    rf_append(text, "    set " RF_PROTECTED_SET " {\n        type ipv4_addr . inet_service\n");
    if (list)
        rf_append(text, "        elements = { %s }\n", list);
    rf_append(text, "    }\n\n");
}

bool rf_protected_has_names(const rf_profile *profile)
{
    rf_autojson json_t *hosts = services(profile);
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        if (!rf_ip_family(host))
            return true;
    }
    return false;
}

static void free_addresses(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}

/* A node that has not joined yet may have no DNS record, so a failure is only reported. */
static void append_resolved(struct rf_step_env *env, char **list, const char *host, const json_t *ports)
{
    RF_CLEANUP(free_addresses) struct addrinfo *found = NULL;
    const int failure = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (failure)
        rf_step_note(env, "warning: cannot resolve %s (%s), so guests may be able to reach its administrative ports",
                     host, gai_strerror(failure));
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        char address[INET_ADDRSTRLEN];
        if (one->ai_family == AF_INET &&
            getnameinfo(one->ai_addr, one->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST) == 0)
            append_elements(list, address, ports);
    }
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autojson json_t *hosts = services(model->profile);
    rf_autofree char *list = NULL;
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        if (!rf_ip_family(host))
            append_resolved(env, &list, host, ports);
    }
    if (!list)
        return 0;
    rf_autofree char *command = rf_format("add element inet richtfest_guests " RF_PROTECTED_SET " { %s }", list);
    return rf_run_argv(env->runner, RF_ARGV("nft", command), err);
}

/* No probe: DNS may answer differently each time. */
const struct rf_step_ops rf_step_protected = {.name = "protected-hosts", .apply = apply};
