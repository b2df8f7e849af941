/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The libvirt network `guests`. */
#include "postinstall/libvirt/network.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/host/host.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/network/routing.h"
#include "postinstall/network/vpn.h"

#include <string.h>

static void add_zones(xmlNode *dns, const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        if (guest->zone)
            rf_xml_add(dns, "forwarder", "domain", guest->zone, "addr", guest->address, NULL);
    }
    for (size_t i = 0; i < model->directories_count; i++)
        rf_xml_add(dns, "forwarder", "domain", model->directories[i].zone, "addr", model->directories[i].address, NULL);
    for (size_t i = 0; i < model->directories_count; i++)
        rf_xml_add_text(rf_xml_add(dns, "host", "ip", model->directories[i].address, NULL), "hostname",
                        model->directories[i].fqdn);
}

/* The full name comes first: it is what the address is turned back into, and Kerberos asks for a service of that very name (adcli, and
 * whoever else looks an address up first). A name that is published leads to the node, though. */
static void add_names(xmlNode *dns, const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        xmlNode *host = rf_xml_add(dns, "host", "ip", guest->address, NULL);
        bool published = guest->published && strcmp(guest->published, guest->fqdn) == 0;
        if (!published && strcmp(guest->fqdn, guest->asked->name) != 0)
            rf_xml_add_text(host, "hostname", guest->fqdn);
        rf_xml_add_text(host, "hostname", guest->asked->name);
    }
}

static void add_name(xmlNode *dns, const char *address, const char *name)
{
    xmlNode *host = xmlFirstElementChild(dns);
    for (; host; host = xmlNextElementSibling(host)) { /* libvirt wants one entry for each address */
        rf_autofree char *known = rf_xml_attribute(host, "ip");
        if (known && strcmp(known, address) == 0)
            break;
    }
    rf_xml_add_text(host ?: rf_xml_add(dns, "host", "ip", address, NULL), "hostname", name);
}

/* Published names lead guests to the node's proxy, as they lead everybody else. */
static void add_published(xmlNode *dns, const rf_node_model *model)
{
    rf_autofree char *node = rf_subnet_node(&model->subnet);
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            add_name(dns, node, model->guests[i].published);
}

/* A public address works as without the VPN, and an office's PCs need the private one. The address in the guest subnet
 * also works behind NAT, but every cluster member has it. */
static char *reachable_address(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    const struct rf_cluster_node *member = rf_profile_cluster_node(profile, profile->node.id);
    const char *own = profile->network.uplink.address;
    if (rf_ip_family(own) != RF_IPV4)
        own = member ? member->endpoint : NULL;
    if (rf_ip_family(own) == RF_IPV4 &&
        (rf_ip_is_public(own) || !rf_node_vpn(model) || model->profile->network.bridges_count))
        return rf_format("%.*s", (int)strcspn(own, "/"), own);
    return rf_subnet_node(&model->subnet);
}

/* /etc/hosts gives the node's names 127.0.1.1. VPN devices and office PCs ask here too, through the domain
 * controller. */
static void add_node_names(xmlNode *dns, const rf_node_model *model)
{
    const char *hostname = model->profile->node.hostname;
    rf_autofree char *address = reachable_address(model), *label = rf_host_name(model->profile);
    for (size_t i = 0; i < model->guests_count; i++)
        if (strcmp(model->guests[i].published ?: "", hostname) == 0 || strcmp(model->guests[i].fqdn, hostname) == 0)
            return;
    add_name(dns, address, hostname);
    if (!rf_node_guest_named(model, label) && strcmp(label, hostname) != 0)
        add_name(dns, address, label);
}

/* With /etc/hosts, dnsmasq would answer with the addresses of both. It still gets other entries of /etc/hosts
 * from systemd-resolved. */
static void add_dnsmasq_options(xmlNode *root, const rf_node_model *model)
{
    xmlNode *options = rf_xml_add(root, "options", NULL);
    xmlSetNs(options, xmlNewNs(root, BAD_CAST "http://libvirt.org/schemas/network/dnsmasq/1.0", BAD_CAST "dnsmasq"));
    xmlSetNs(rf_xml_add(options, "option", "value", "no-hosts", NULL), options->ns);
    xmlNode *mark = rf_xml_add(rf_xml_add(root, "metadata", NULL), "dns", "hosts-file", "no", NULL);
    xmlSetNs(mark, xmlNewNs(mark, BAD_CAST "urn:richtfest:network:1", BAD_CAST "richtfest"));
    if (!rf_vpn_uses_node_dns(model))
        return;
    xmlSetNs(rf_xml_add(options, "option", "value", "interface=" RF_VPN_INTERFACE, NULL), options->ns);
    xmlSetNs(rf_xml_add(options, "option", "value", "no-dhcp-interface=" RF_VPN_INTERFACE, NULL), options->ns);
    xmlSetProp(mark, BAD_CAST "vpn", BAD_CAST "yes");
}

/* The last member's pool ends with the broadcast address; in a /27 it holds nothing else. */
static void add_member_range(xmlNode *dhcp, const rf_node_model *model)
{
    const struct rf_subnet pool = rf_routing_dhcp_pool(model);
    const uint32_t count = (1U << (32 - pool.prefix)) - (model->cluster->self->index == RF_CLUSTER_NODES_MAX);
    if (!count)
        return;
    rf_autofree char *first = rf_subnet_address(&pool, 0), *last = rf_subnet_address(&pool, count - 1);
    rf_xml_add(dhcp, "range", "start", first, "end", last, NULL);
}

static void add_addresses(xmlNode *root, const rf_node_model *model)
{
    rf_autofree char *node = rf_subnet_node(&model->subnet);
    rf_autofree char *first = rf_subnet_dhcp_first(&model->subnet), *last = rf_subnet_dhcp_last(&model->subnet);
    rf_autofree char *prefix = rf_format("%u", model->subnet.prefix);
    xmlNode *ip = rf_xml_add(root, "ip", "address", node, "prefix", prefix, NULL);
    xmlNode *dhcp = rf_xml_add(ip, "dhcp", NULL);
    if (model->cluster && model->cluster->self->index)
        add_member_range(dhcp, model);
    else
        rf_xml_add(dhcp, "range", "start", first, "end", last, NULL);
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_xml_add(dhcp, "host", "mac", guest->mac, "name", guest->asked->name, "ip", guest->address, NULL);
    }
}

xmlDoc *rf_network_xml(const rf_node_model *model)
{
    char uuid[RF_UUID_TEXT], mac[18];
    rf_uuid(rf_profile_identity(model->profile), "network/guests", uuid);
    rf_mac(rf_profile_identity(model->profile), "network/guests", mac);
    xmlDoc *document = rf_xml_new("network");
    xmlNode *root = rf_xml_root(document);
    rf_xml_add_text(root, "name", RF_NETWORK_NAME);
    rf_xml_add_text(root, "uuid", uuid);
    rf_xml_add(root, "forward", "mode", "open",
               NULL); /* what may pass is ours to say (postinstall/network/isolation.c) */
    rf_xml_add(root, "bridge", "name", RF_NETWORK_BRIDGE, "stp", model->cluster ? "off" : "on", "delay", "0", NULL);
    rf_xml_add(root, "mac", "address", mac, NULL);
    rf_xml_add(root, "port", "isolated", "yes", NULL);
    if (model->guests_count) {
        xmlNode *dns = rf_xml_add(root, "dns", NULL);
        add_zones(dns, model);
        add_names(dns, model);
        add_published(dns, model);
        add_node_names(dns, model);
    }
    add_addresses(root, model);
    add_dnsmasq_options(root, model);
    return document;
}

static bool same(const xmlDoc *actual, const xmlDoc *wanted)
{
    const xmlNode *a = rf_xml_root(actual), *w = rf_xml_root(wanted);
    return rf_xml_contains(a, w) && rf_xml_count(a, "host") == rf_xml_count(w, "host") &&
           rf_xml_count(a, "range") == rf_xml_count(w, "range") &&
           rf_xml_count(a, "hostname") == rf_xml_count(w, "hostname") &&
           rf_xml_count(a, "forwarder") == rf_xml_count(w, "forwarder");
}

bool rf_network_same(const rf_node_model *model, const char *actual_xml)
{
    rf_autoxml xmlDoc *wanted = rf_network_xml(model);
    rf_autoxml xmlDoc *actual = rf_xml_parse("network", actual_xml, NULL);
    if (model->cluster) /* richtfest-routes.service turns STP off without a restart of the network */
        xmlUnsetProp((xmlNode *)rf_xml_child(rf_xml_root(wanted), "bridge"), (const xmlChar *)"stp");
    /* libvirt's test driver drops the options, so the metadata stands for them. */
    rf_xml_remove(rf_xml_root(wanted), RF_ARGV("options"));
    return actual && same(actual, wanted);
}

static bool says_the_same(virNetworkPtr network, const rf_node_model *model, unsigned flags)
{
    char *asked = virNetworkGetXMLDesc(network, flags);
    rf_autofree char *text = asked ? asked : virNetworkGetXMLDesc(network, 0); /* libvirt's mock has no inactive one */
    return text && rf_network_same(model, text);
}

static enum rf_probe network_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection)
        return RF_PROBE_ERROR;
    rf_autonetwork virNetworkPtr network = virNetworkLookupByName(connection, RF_NETWORK_NAME);
    int autostart = 0;
    bool done = network && virNetworkIsActive(network) == 1 && virNetworkGetAutostart(network, &autostart) == 0 &&
                autostart && says_the_same(network, model, 0) &&
                says_the_same(network, model, VIR_NETWORK_XML_INACTIVE);
    return done ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static void update(virNetworkPtr network, unsigned command, unsigned section, const xmlDoc *document,
                   const xmlNode *node)
{
    rf_autofree char *text = rf_xml_node_text(document, node);
    virNetworkUpdate(network, command, section, -1, text, VIR_NETWORK_UPDATE_AFFECT_LIVE);
}

static bool is_host(const xmlNode *node)
{
    return node->type == XML_ELEMENT_NODE && xmlStrEqual(node->name, (const xmlChar *)"host");
}

static bool has_host(const xmlNode *parent, const xmlNode *host)
{
    for (xmlNode *child = parent ? parent->children : NULL; child; child = child->next)
        if (is_host(child) && rf_xml_contains(child, host) && rf_xml_contains(host, child))
            return true;
    return false;
}

/* Gives the running network the hosts that it lacks and takes away those that it should not have. What does not work shows when both are
 * compared afterwards. */
static void update_hosts(virNetworkPtr network, const xmlDoc *live, const xmlDoc *wanted)
{
    const xmlNode *live_root = rf_xml_root(live), *root = rf_xml_root(wanted);
    const struct {
        const xmlNode *live, *wanted;
        unsigned section;
    } places[] = {{rf_xml_child(live_root, "dns"), rf_xml_child(root, "dns"), VIR_NETWORK_SECTION_DNS_HOST},
                  {rf_xml_child(rf_xml_child(live_root, "ip"), "dhcp"), rf_xml_child(rf_xml_child(root, "ip"), "dhcp"),
                   VIR_NETWORK_SECTION_IP_DHCP_HOST}};
    for (size_t i = 0; i < RF_COUNT(places); i++) {
        for (xmlNode *host = places[i].live ? places[i].live->children : NULL; host; host = host->next)
            if (is_host(host) && !has_host(places[i].wanted, host))
                update(network, VIR_NETWORK_UPDATE_COMMAND_DELETE, places[i].section, live, host);
        for (xmlNode *host = places[i].wanted ? places[i].wanted->children : NULL; host; host = host->next)
            if (is_host(host) && !has_host(places[i].live, host))
                update(network, VIR_NETWORK_UPDATE_COMMAND_ADD_LAST, places[i].section, wanted, host);
    }
}

static const xmlNode *range_of(const xmlDoc *document)
{
    return rf_xml_child(rf_xml_child(rf_xml_child(rf_xml_root(document), "ip"), "dhcp"), "range");
}

/* Founding a cluster narrows the DHCP range, which must not disconnect the guests. */
static void update_range(virNetworkPtr network, const xmlDoc *live, const xmlDoc *wanted)
{
    const xmlNode *old = range_of(live), *new = range_of(wanted);
    if (!old || !new || rf_xml_contains(old, new))
        return;
    update(network, VIR_NETWORK_UPDATE_COMMAND_ADD_LAST, VIR_NETWORK_SECTION_IP_DHCP_RANGE, wanted, new);
    update(network, VIR_NETWORK_UPDATE_COMMAND_DELETE, VIR_NETWORK_SECTION_IP_DHCP_RANGE, live, old);
}

/* Its bridge goes away with it. libvirt puts running guests' interfaces back into the new one when it starts itself. */
static int restart(struct rf_step_env *env, virConnectPtr connection, virNetworkPtr network, rf_error **err)
{
    bool guests = virConnectNumOfDomains(connection) > 0;
    if (guests)
        rf_step_note(env, "restarting the guest network; guests lose connectivity for a few seconds");
    if (virNetworkDestroy(network) < 0 || virNetworkCreate(network) < 0)
        return rf_libvirt_fail(err, "cannot restart network '%s'", RF_NETWORK_NAME);
    return guests ? rf_run_service(env->runner, RF_ARGV("systemctl", "try-restart", "libvirtd.service"), err) : 0;
}

static int refresh_running(struct rf_step_env *env, virConnectPtr connection, virNetworkPtr network,
                           const rf_node_model *model, rf_error **err)
{
    if (says_the_same(network, model, 0))
        return 0;
    rf_autofree char *text = virNetworkGetXMLDesc(network, 0);
    rf_autoxml xmlDoc *live = text ? rf_xml_parse("network", text, err) : NULL;
    rf_autoxml xmlDoc *wanted = rf_network_xml(model);
    if (!live)
        return -1;
    update_hosts(network, live, wanted);
    update_range(network, live, wanted);
    return says_the_same(network, model, 0) ? 0 : restart(env, connection, network, err);
}

static int network_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection)
        return -1;
    rf_autoxml xmlDoc *document = rf_network_xml(model);
    rf_autofree char *text = rf_xml_text(document);
    rf_autonetwork virNetworkPtr network = virNetworkDefineXML(connection, text);
    if (!network)
        return rf_libvirt_fail(err, "cannot define network '%s'", RF_NETWORK_NAME);
    if (virNetworkSetAutostart(network, 1) < 0)
        return rf_libvirt_fail(err, "cannot enable autostart for network '%s'", RF_NETWORK_NAME);
    if (virNetworkIsActive(network) == 1)
        return refresh_running(env, connection, network, model, err);
    if (virNetworkCreate(network) < 0)
        return rf_libvirt_fail(err, "cannot start network '%s'", RF_NETWORK_NAME);
    return 0;
}

const struct rf_step_ops rf_step_network = {"network", network_probe, network_apply, NULL};
