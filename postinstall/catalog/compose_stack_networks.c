/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A stack's networks and published ports. */
#include "postinstall/catalog/compose_stack_parts.h"

#include <string.h>

#define RANGE "[0-9]+(-[0-9]+)?"

enum { PORT_MAX = 65535, PUBLISHED_MAX = 100000 };

struct ports {
    struct rf_stack *stack;
    json_t *publishers; /* {service, routed} of each "PORT/PROTOCOL" */
    unsigned count;
    json_int_t proxied; /* the setting `port`, or 0 without `host` */
    bool served;        /* that port is published, or may be */
};

static void use_network(struct rf_stack *stack, const char *service, const char *key)
{
    json_t *network = json_object_get(json_object_get(stack->file, "networks"), key);
    const char *driver = rf_stack_field(stack, network, "driver");
    rf_autofree char *name = rf_stack_name(stack, key, network);
    if (!network && !rf_same(key, "default") && rf_stack_known(key))
        rf_stack_report(stack->errors, "service %s uses the undefined network %s; add it to the top-level `networks`",
                        service, key);
    if (strlen(name) > 63 || !rf_stack_matches(name, "^[a-zA-Z0-9]([a-zA-Z0-9_-]*[a-zA-Z0-9])?$"))
        rf_stack_report(stack->errors, "Swarm cannot name a network %s; use up to 63 letters, digits, `_` and `-`",
                        name);
    if (rf_stack_is_external(stack, network))
        return; /* the manager creates it */
    if (rf_stack_among(name, "bridge host ingress none"))
        rf_stack_report(stack->errors, "Docker already has the network %s; add `external: true`", name);
    else if (rf_same(driver, "bridge"))
        json_object_set_new(network, "driver", json_string("overlay"));
    else if (rf_stack_among(driver, "host null none macvlan ipvlan"))
        rf_stack_report(stack->errors, "a stack cannot create the %s network %s; remove its `driver`", driver, key);
    else if (*driver && !rf_same(driver, "overlay"))
        rf_stack_report(stack->warnings, "network %s needs the plugin %s; install it in each guest, or remove `driver`",
                        key, driver);
}

void rf_stack_networks(struct rf_stack *stack)
{
    json_t *service, *entry;
    const char *name, *key;
    size_t i;
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        json_t *networks = json_object_get(service, "networks");
        if (!json_array_size(networks) && !json_object_size(networks))
            use_network(stack, name, "default");
        json_array_foreach(networks, i, entry)
        {
            use_network(stack, name, rf_stack_text(stack, entry));
        }
        json_object_foreach(networks, key, entry)
        {
            use_network(stack, name, key);
        }
    }
}

static bool read_range(const char *text, long *ret_first, long *ret_last)
{
    char *end;
    *ret_first = strtol(text, &end, 10);
    *ret_last = *end == '-' ? strtol(end + 1, NULL, 10) : *ret_first;
    return *ret_first >= 0 && *ret_first <= *ret_last && *ret_last <= PORT_MAX;
}

static void check_address(struct rf_stack *stack, const char *name, const char *address)
{
    if (*address && !rf_stack_among(address, "0.0.0.0 :: [::]"))
        rf_stack_report(stack->errors,
                        "Swarm would publish the port of service %s on all addresses, not only on %s; remove the "
                        "address or the port from `ports`",
                        name, address);
}

static bool runs_on_manager(struct rf_stack *stack, const json_t *service)
{
    rf_autojson json_t *guests = rf_stack_candidates(stack, service);
    return json_equal(json_array_get(guests, 0), json_array_get(stack->members, 0)) &&
           (json_array_size(guests) == 1 || rf_same(rf_stack_field(stack, service, "deploy.mode"), "global"));
}

/* The routing mesh replaces the client's address with a private one, which many servers trust. */
static void check_public(struct rf_stack *stack, const char *name, long port, const char *protocol)
{
    json_t *entry;
    size_t i;
    json_array_foreach(stack->public_ports, i, entry)
    {
        if (port >= rf_json_integer(entry, "first", 0) && port <= rf_json_integer(entry, "last", 0) &&
            strcasecmp(protocol, rf_json_field(entry, "protocol")) == 0)
            rf_stack_report(stack->warnings,
                            "service %s sees a private address for every client of the public port %s, which can make "
                            "a mail server an open relay; publish the port with `mode: host`, and add the constraint "
                            "node.hostname == %s",
                            name, rf_json_field(entry, "port"), rf_json_field(entry, "guest"));
    }
}

static void publish(struct ports *ports, const char *name, long port, const char *protocol, bool routed)
{
    struct rf_stack *stack = ports->stack;
    const json_t *service = json_object_get(json_object_get(stack->file, "services"), name);
    rf_autofree char *key = rf_format("%ld/%s", port, *protocol ? protocol : "tcp");
    rf_autofree char *wanted = rf_format("%lld/tcp", ports->proxied);
    const json_t *other = json_object_get(ports->publishers, key);
    ports->served |= strcasecmp(key, wanted) == 0;
    if (port && !routed && strcasecmp(key, wanted) == 0 && !runs_on_manager(stack, service))
        rf_stack_report(stack->warnings,
                        "the proxy reaches port %ld only while service %s runs on the manager; remove `mode: host`, or "
                        "add the constraint node.role == manager",
                        port, name);
    if (routed)
        check_public(stack, name, port, *protocol ? protocol : "tcp");
    if (routed && strcasecmp(rf_stack_field(stack, service, "deploy.endpoint_mode"), "dnsrr") == 0)
        rf_stack_report(stack->errors, "service %s has `endpoint_mode: dnsrr`, so its ports need `mode: host`", name);
    if (port && other && (routed || rf_json_true(other, "routed") || rf_json_is(other, "service", name)))
        rf_stack_report(stack->errors, "service %s publishes port %s, as does service %s; change one of the ports",
                        name, key, rf_json_field(other, "service"));
    json_object_set_new(ports->publishers, key, json_pack("{s:s,s:b}", "service", name, "routed", routed));
}

/* The short syntax is [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]. */
static bool read_short_port(struct ports *ports, const char *name, const char *text)
{
    if (!rf_stack_matches(text, "^((.*:)?(" RANGE ")?:)?" RANGE "(/(tcp|udp|sctp|TCP|UDP|SCTP))?$"))
        return false;
    rf_autofree char *copy = rf_strdup(text);
    char *protocol = copy, *published = strsep(&protocol, "/"), *target = strrchr(copy, ':');
    long first = 0, last = 0, low, high;
    if (!read_range(target ? target + 1 : copy, &low, &high))
        return false;
    if (target) {
        *target = '\0';
        char *colon = strrchr(copy, ':');
        *(colon ?: target) = '\0';
        check_address(ports->stack, name, colon ? copy : "");
        published = colon ? colon + 1 : copy;
        if (!read_range(published, &first, &last) || (*published && low != high && last - first != high - low))
            return false;
    }
    for (long port = first; port <= last && ports->count++ < PUBLISHED_MAX; port++)
        publish(ports, name, port, protocol ?: "", true);
    return true;
}

static bool read_long_port(struct ports *ports, const char *name, json_t *entry)
{
    struct rf_stack *stack = ports->stack;
    const char *published = rf_stack_field(stack, entry, "published");
    long port, target, ignored;
    check_address(stack, name, rf_stack_field(stack, entry, "host_ip"));
    json_object_del(entry, "host_ip");
    ports->served |= !rf_stack_known(published);
    if (!rf_stack_matches(published, "^[0-9]*$") || !read_range(published, &port, &ignored) ||
        !read_range(rf_stack_field(stack, entry, "target"), &target, &ignored))
        return false;
    if (!*published)
        json_object_del(entry, "published");
    else if (!strchr(rf_json_field(entry, "published"), '$'))
        json_object_set_new(entry, "published", json_integer(port));
    publish(ports, name, port, rf_stack_field(stack, entry, "protocol"),
            !rf_same(rf_stack_field(stack, entry, "mode"), "host"));
    return true;
}

void rf_stack_ports(struct rf_stack *stack)
{
    rf_autojson json_t *publishers = json_object();
    const json_int_t port = json_object_get(stack->settings, "host") ? rf_json_integer(stack->settings, "port", 0) : 0;
    struct ports ports = {.stack = stack, .publishers = publishers, .proxied = port};
    json_t *service, *entry;
    const char *name;
    size_t i;
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        json_array_foreach(json_object_get(service, "ports"), i, entry)
        {
            const char *text = rf_stack_text(stack, entry);
            if (!rf_stack_known(text))
                ports.served = true;
            else if (!(json_is_object(entry) ? read_long_port(&ports, name, entry)
                                             : read_short_port(&ports, name, text)))
                rf_stack_report(stack->errors, "services.%s.ports[%zu] is invalid; write for example \"8080:80\"", name,
                                i);
        }
    }
    if (port && !ports.served)
        rf_stack_report(
            stack->errors,
            "no service publishes TCP port %lld; add it to the `ports` of the web service, or correct `port`", port);
}
