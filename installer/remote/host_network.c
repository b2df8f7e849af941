/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/host_network.h"

#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"

#include <string.h>

enum { ETHERNET_MTU = 1500, RESOLV_MAX = 64 << 10 };

struct translation {
    const json_t *network;
    const char *reached;
    const json_t *uplink; /* the link that holds the addresses */
    char *name;           /* its name in the arguments */
    char *words;          /* each preceded by a space */
    bool dhcp;
};

static void read_ip(rf_runner *runner, json_t *network, const char *key, const char *const *argv)
{
    rf_autofree char *text = NULL;
    if (rf_run_output(runner, argv, &text, NULL) == 0)
        json_object_set_new(network, key, json_loads(text, 0, NULL));
}

/* systemd-resolved and Tailscale name only themselves in the first. */
static const char *const resolver_files[] = {"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf",
                                             "/etc/resolv.pre-tailscale-backup.conf"};

static bool read_nameserver(const char *line, char ip[static 64])
{
    return sscanf(line, "nameserver %63[0-9a-fA-F:.]", ip) == 1 && rf_ip_is_unicast(ip);
}

static void read_resolver_routes(rf_runner *runner, json_t *network, char *resolv)
{
    json_t *routes = json_object();
    char ip[64];
    for (const char *line; (line = strsep(&resolv, "\n"));)
        if (read_nameserver(line, ip))
            read_ip(runner, routes, ip, RF_ARGV("ip", "-json", "route", "get", ip));
    json_object_set_new(network, "resolver_routes", routes);
}

json_t *rf_host_network_read(rf_runner *runner)
{
    json_t *network = json_object();
    read_ip(runner, network, "links", RF_ARGV("ip", "-json", "-details", "address", "show"));
    read_ip(runner, network, "inet", RF_ARGV("ip", "-json", "-4", "route", "show", "default"));
    read_ip(runner, network, "inet6", RF_ARGV("ip", "-json", "-6", "route", "show", "default"));
    rf_autofree char *resolv = rf_strdup("");
    for (size_t i = 0; i < RF_COUNT(resolver_files); i++) {
        rf_autofree char *text = NULL;
        if (rf_read_file(resolver_files[i], RESOLV_MAX, &text, NULL, NULL) == 0)
            rf_append(&resolv, "%s\n", text);
    }
    json_object_set_new(network, "resolv", json_string(resolv));
    read_resolver_routes(runner, network, resolv);
    return network;
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = rf_json_string(object, key);
    return text ? text : "";
}

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(text_of(object, key), value) == 0;
}

static const json_t *link_info(const json_t *link, const char *key)
{
    return json_object_get(json_object_get(link, "linkinfo"), key);
}

/* "" for a physical NIC. */
static const char *kind_of(const json_t *link)
{
    return text_of(json_object_get(link, "linkinfo"), "info_kind");
}

static const json_t *find_link(const struct translation *self, const char *name)
{
    const json_t *links = json_object_get(self->network, "links");
    for (size_t i = 0; i < json_array_size(links); i++)
        if (is(json_array_get(links, i), "ifname", name))
            return json_array_get(links, i);
    return NULL;
}

static bool holds(const json_t *link, const char *ip)
{
    const json_t *addresses = json_object_get(link, "addr_info");
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (rf_ip_equal(text_of(json_array_get(addresses, i), "local"), ip))
            return true;
    return false;
}

static const json_t *next_hop(const json_t *route)
{
    const json_t *first = json_array_get(json_object_get(route, "nexthops"), 0);
    return first ? first : route;
}

/* The default route with the lowest metric, through `only` if set. The SSH connection's interface wins a tie. */
static const json_t *default_route(const struct translation *self, const char *family, const json_t *only)
{
    const json_t *routes = json_object_get(self->network, family), *best = NULL;
    for (size_t i = 0; i < json_array_size(routes); i++) {
        const json_t *route = json_array_get(routes, i), *link = find_link(self, text_of(next_hop(route), "dev"));
        if (!link || is(link, "link_type", "loopback") || (only && link != only))
            continue;
        const json_int_t worse = rf_json_integer(route, "metric", 0) - rf_json_integer(best, "metric", 0);
        if (!best || worse < 0 || (worse == 0 && !only && holds(link, self->reached)))
            best = route;
    }
    return best;
}

static int find_uplink(struct translation *self, rf_error **err)
{
    if (!json_is_array(json_object_get(self->network, "links")))
        return rf_fail(err, RF_BAD_MACHINE, "`ip -json address` failed; iproute2 is missing or too old");
    const bool six = rf_ip_family(self->reached) == RF_IPV6;
    const json_t *route = default_route(self, six ? "inet6" : "inet", NULL);
    if (!route && !(route = default_route(self, six ? "inet" : "inet6", NULL)))
        return rf_fail(err, RF_BAD_MACHINE, "the server has no default route");
    self->uplink = find_link(self, text_of(next_hop(route), "dev"));
    if (*self->reached && !holds(self->uplink, self->reached))
        return rf_fail(err, RF_BAD_MACHINE,
                       "SSH reaches the server at %s, but only the addresses of %s, which has the default route, "
                       "would be kept",
                       self->reached, text_of(self->uplink, "ifname"));
    return 0;
}

/* Returns the NIC's name. After kexec the NIC has its permanent MAC address again. */
static const char *add_nic(struct translation *self, const json_t *link)
{
    const char *mac = rf_json_string(link_info(link, "info_slave_data"), "perm_hwaddr");
    if (!mac)
        mac = text_of(link, json_object_get(link, "permaddr") ? "permaddr" : "address");
    rf_append(&self->words, " ifname=%s:%s", text_of(link, "ifname"), mac);
    return text_of(link, "ifname");
}

static void add_bond(struct translation *self, const json_t *bond)
{
    const json_t *links = json_object_get(self->network, "links");
    rf_autofree char *members = rf_strdup("");
    for (size_t i = 0; i < json_array_size(links); i++)
        if (is(json_array_get(links, i), "master", text_of(bond, "ifname")))
            rf_append(&members, "%s%s", *members ? "," : "", add_nic(self, json_array_get(links, i)));
    rf_append(&self->words, " bond=bond0:%s:mode=%s", members, text_of(link_info(bond, "info_data"), "mode"));
    const char *hash = rf_json_string(link_info(bond, "info_data"), "xmit_hash_policy");
    if (hash && strcmp(hash, "layer2") != 0)
        rf_append(&self->words, ",xmit_hash_policy=%s", hash);
}

/* The bridge's only port that is not a guest's or container's; NULL if there are none or several. */
static const json_t *outer_port(const struct translation *self, const json_t *bridge)
{
    const json_t *links = json_object_get(self->network, "links"), *found = NULL;
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *port = json_array_get(links, i);
        const bool inner = strcmp(kind_of(port), "tun") == 0 || strcmp(kind_of(port), "veth") == 0;
        if (inner || !is(port, "master", text_of(bridge, "ifname")))
            continue;
        if (found)
            return NULL;
        found = port;
    }
    return found;
}

static const json_t *below_bridge(const struct translation *self, const json_t *link)
{
    const json_t *port = strcmp(kind_of(link), "bridge") == 0 ? outer_port(self, link) : NULL;
    return port ? port : link;
}

/* An uplink is a NIC or a bond, with at most one VLAN on top. */
static int add_links(struct translation *self, rf_error **err)
{
    const json_t *top = below_bridge(self, self->uplink), *data = link_info(top, "info_data");
    const bool vlan = strcmp(kind_of(top), "vlan") == 0 && is(data, "protocol", "802.1Q");
    const json_t *base = vlan ? below_bridge(self, find_link(self, text_of(top, "link"))) : top;
    const char *name = "bond0";
    if (strcmp(kind_of(base), "bond") == 0)
        add_bond(self, base);
    else if (!*kind_of(base) && is(base, "link_type", "ether"))
        name = add_nic(self, base);
    else
        return rf_fail(err, RF_BAD_MACHINE, "the uplink %s is not an Ethernet NIC, a bond or a VLAN on one of these",
                       text_of(self->uplink, "ifname"));
    self->name = vlan ? rf_format("%s.%d", name, (int)rf_json_integer(data, "id", 0)) : rf_strdup(name);
    if (vlan)
        rf_append(&self->words, " vlan=%s:%s", self->name, name);
    return 0;
}

static void add_method(struct translation *self, const char *method)
{
    const int mtu = (int)rf_json_integer(self->uplink, "mtu", ETHERNET_MTU);
    rf_append(&self->words, "%s:%s", self->name, method);
    if (mtu != ETHERNET_MTU)
        rf_append(&self->words, ":%d", mtu);
}

static char *bracketed(const char *ip)
{
    return strchr(ip, ':') ? rf_format("[%s]", ip) : rf_strdup(ip);
}

static void add_address(struct translation *self, const json_t *address, const char *gateway)
{
    rf_autofree char *local = bracketed(text_of(address, "local")), *router = bracketed(gateway);
    rf_append(&self->words, " ip=%s::%s:%d::", local, router, (int)rf_json_integer(address, "prefixlen", 0));
    add_method(self, "none");
}

static bool is_usable(const json_t *address, const char *family)
{
    return is(address, "family", family) && !is(address, "scope", "link") && !is(address, "scope", "host") &&
           !rf_json_true(address, "dadfailed");
}

static bool is_automatic(const struct translation *self, const char *family, const json_t *route)
{
    const json_t *addresses = json_object_get(self->uplink, "addr_info");
    bool leased = false, fixed = false;
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        const json_t *address = json_array_get(addresses, i);
        leased |= is_usable(address, family) && rf_json_true(address, "dynamic");
        fixed |= is_usable(address, family) && !rf_json_true(address, "dynamic");
    }
    /* A static IPv6 setup often picks up a SLAAC address as well; its gateway must not be lost. */
    return is(route, "protocol", "ra") || (leased && (strcmp(family, "inet") == 0 || !fixed));
}

static int add_family(struct translation *self, const char *family, rf_error **err)
{
    const json_t *addresses = json_object_get(self->uplink, "addr_info");
    const json_t *route = default_route(self, family, self->uplink);
    const bool six = strcmp(family, "inet6") == 0, automatic = is_automatic(self, family, route);
    const char *gateway = automatic ? "" : text_of(next_hop(route), "gateway");
    if (route && !automatic && !*gateway)
        return rf_fail(err, RF_BAD_MACHINE, "the default route on %s has no IPv%d gateway",
                       text_of(self->uplink, "ifname"), six ? 6 : 4);
    if (automatic) {
        rf_append(&self->words, " ip=");
        add_method(self, six ? "auto6" : "dhcp");
        self->dhcp |= !six;
    }
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        const json_t *address = json_array_get(addresses, i);
        /* Another system may derive a different SLAAC address or DHCPv6 identity. */
        const bool needed = six && rf_ip_equal(text_of(address, "local"), self->reached);
        if (is_usable(address, family) && (needed || !rf_json_true(address, "dynamic"))) {
            add_address(self, address, gateway);
            gateway = "";
        }
    }
    return 0;
}

/* A resolver behind a tunnel, such as Tailscale's, or on the old system itself disappears with that system. */
static bool is_behind_uplink(const struct translation *self, const char *ip)
{
    const json_t *route = json_array_get(json_object_get(json_object_get(self->network, "resolver_routes"), ip), 0);
    return !route || is(route, "dev", text_of(self->uplink, "ifname"));
}

static void add_nameservers(struct translation *self)
{
    rf_autofree char *copy = rf_strdup(text_of(self->network, "resolv"));
    rf_autojson json_t *seen = json_object();
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        char ip[64];
        if (!read_nameserver(line, ip) || !is_behind_uplink(self, ip) || json_object_get(seen, ip))
            continue;
        json_object_set_new(seen, ip, json_true());
        rf_append(&self->words, " nameserver=%s", ip);
    }
}

static void clear(struct translation *self)
{
    free(self->name);
    free(self->words);
}

int rf_host_network_arguments(const json_t *network, const char *reached, char **ret_arguments, rf_error **err)
{
    RF_CLEANUP(clear) struct translation self = {.network = network, .reached = reached};
    if (find_uplink(&self, err) < 0 || add_links(&self, err) < 0 || add_family(&self, "inet", err) < 0 ||
        add_family(&self, "inet6", err) < 0)
        return -1;
    if (!self.dhcp)
        add_nameservers(&self);
    *ret_arguments = rf_strdup(self.words + 1);
    return 0;
}
