/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/isolated_domain.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/domain_xml.h"

#include <string.h>

static void set(xmlNode *node, const char *name, const char *value)
{
    xmlSetProp(node, (const xmlChar *)name, (const xmlChar *)value);
}

/* Every NIC becomes a tap device on no bridge. */
static void detach_nics(xmlNode *devices, struct rf_test_network *network)
{
    for (xmlNode *nic = devices->children; nic; nic = nic->next) {
        if (!xmlStrEqual(nic->name, (const xmlChar *)"interface"))
            continue;
        rf_autofree char *tap = rf_test_network_new_tap(network);
        rf_xml_remove(nic, RF_ARGV("source", "target", "vlan", "port"));
        set(nic, "type", "ethernet");
        rf_xml_add(nic, "target", "dev", tap, NULL);
    }
}

char *rf_isolated_console(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "/var/log/libvirt/qemu/%s-console.log", name);
}

xmlDoc *rf_isolated_domain(const struct rf_node_guest *guest, const char *name, const char *uuid,
                           struct rf_test_network *network)
{
    xmlDoc *document = rf_domain_xml(guest, false);
    xmlNode *domain = rf_xml_root(document), *devices = rf_xml_child(domain, "devices");
    xmlNode *log = rf_xml_child(rf_xml_child(devices, "serial"), "log");
    rf_autofree char *console = rf_isolated_console(guest->node, name);
    rf_xml_remove(domain, RF_ARGV("name", "uuid", "metadata"));
    rf_xml_add_text(domain, "name", name);
    rf_xml_add_text(domain, "uuid", uuid);
    set(log, "file", console);
    set(log, "append", "off");
    detach_nics(devices, network);
    return document;
}

void rf_isolated_variables(xmlNode *os, const char *path)
{
    rf_xml_remove(os, RF_ARGV("nvram"));
    if (path && rf_exists(path))
        set(rf_xml_add_text(os, "nvram", path), "format", strstr(path, ".qcow2") ? "qcow2" : "raw");
}
