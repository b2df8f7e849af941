/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/added_devices.h"

#include "base/core/memory.h"
#include "base/core/printable.h"

#include <string.h>

#define CONSOLE_SUFFIX "-console.log"

enum { SERIAL_MAX = 20 };

/* libvirt adds these by itself, or they follow from the guest's settings. */
static const char *const usual[] = {"audio", "console",    "controller", "emulator", "graphics",
                                    "input", "memballoon", "tpm",        "video",    "watchdog"};

static bool starts_with(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is(const xmlNode *device, const char *kind)
{
    return xmlStrEqual(device->name, (const xmlChar *)kind);
}

static bool is_data_disk(const char *serial)
{
    const char *number = starts_with(serial, "disk") ? serial + strlen("disk") : "";
    return *number && !number[strspn(number, "0123456789")];
}

/* The serial numbers are those of domain_xml.c. A CD drive's own media are hidden files with the guest's name. */
static char *added_disk(const char *name, const xmlNode *disk)
{
    const xmlNode *source = rf_xml_child(disk, "source");
    rf_autofree char *serial = (char *)xmlNodeGetContent(rf_xml_child(disk, "serial"));
    rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
    rf_autofree char *path = rf_xml_attribute(source, "file") ?: rf_xml_attribute(source, "dev");
    rf_autofree char *hidden = rf_format("/.%s.", name);
    const bool own = serial && (strncmp(name, serial, SERIAL_MAX) == 0 || is_data_disk(serial) ||
                                strcmp(serial, "seed") == 0 || strcmp(serial, "artefacts") == 0);
    if (!source || own || strstr(path ?: "", hidden))
        return NULL;
    return rf_format("the disk %s (%s)", target, path ?: "on a server");
}

static char *added_nic(const xmlNode *nic)
{
    rf_autofree char *port = rf_xml_attribute(rf_xml_child(nic, "target"), "dev");
    rf_autofree char *mac = rf_xml_attribute(rf_xml_child(nic, "mac"), "address");
    return starts_with(port, RF_PORT_PREFIX) || starts_with(port, RF_LAN_PORT_PREFIX) ? NULL
                                                                                      : rf_format("the NIC %s", mac);
}

/* Of the other kinds, those beyond the number in the new definition. */
static char *added_other(const xmlNode *device, const xmlNode *next)
{
    size_t number = 0;
    for (size_t i = 0; i < RF_COUNT(usual); i++)
        if (is(device, usual[i]))
            return NULL;
    for (const xmlNode *earlier = device; earlier; earlier = earlier->prev)
        number += xmlStrEqual(earlier->name, device->name);
    return number > rf_xml_count(next, (const char *)device->name) ? rf_format("a <%s> device", device->name) : NULL;
}

/* Its address in the guest may be taken now. */
static void copy_host_device(xmlNode *device, xmlDoc *next, xmlNode *devices)
{
    rf_xml_remove(xmlAddChild(devices, xmlDocCopyNode(device, next, 1)), (const char *const[]){"address", NULL});
}

char *rf_added_devices_keep(const struct rf_node_guest *guest, const xmlDoc *former, xmlDoc *next)
{
    xmlNode *devices = rf_xml_child(rf_xml_root(next), "devices");
    char *list = NULL;
    for (xmlNode *device = xmlFirstElementChild(rf_xml_child(rf_xml_root(former), "devices")); device;
         device = xmlNextElementSibling(device)) {
        if (is(device, "hostdev")) {
            copy_host_device(device, next, devices);
            continue;
        }
        rf_autofree char *lost = is(device, "disk")        ? added_disk(guest->asked->name, device)
                                 : is(device, "interface") ? added_nic(device)
                                                           : added_other(device, devices);
        if (lost)
            rf_append(&list, "%s%s", list ? ", " : "", rf_printable(lost));
    }
    return list;
}

static char *host_device(const xmlNode *device)
{
    const xmlNode *source = rf_xml_child(device, "source"), *address = rf_xml_child(source, "address");
    rf_autofree char *kind = rf_xml_attribute(device, "type");
    rf_autofree char *first =
        rf_xml_attribute(rf_xml_child(source, "vendor"), "id") ?: rf_xml_attribute(address, "bus");
    rf_autofree char *second = rf_xml_attribute(rf_xml_child(source, "product"), "id")
                                   ?: rf_xml_attribute(address, "slot") ?: rf_xml_attribute(address, "device");
    return rf_format("the host's %s device %s:%s", kind ?: "", first ?: "?", second ?: "?");
}

static char *added(const char *name, const xmlNode *device)
{
    static const char *const never_own[] = {"filesystem", "parallel", "redirdev", "shmem",
                                            "smartcard",  "sound",    "vsock"};
    for (size_t i = 0; i < RF_COUNT(never_own); i++)
        if (is(device, never_own[i]))
            return rf_format("a <%s> device", device->name);
    if (is(device, "hostdev"))
        return host_device(device);
    return is(device, "disk") ? added_disk(name, device) : is(device, "interface") ? added_nic(device) : NULL;
}

static json_t *find_added(const char *name, virDomainPtr domain, bool of_host)
{
    rf_autofree char *text = domain ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE) : NULL;
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    json_t *found = json_object();
    for (xmlNode *device = document ? xmlFirstElementChild(rf_xml_child(rf_xml_root(document), "devices")) : NULL;
         device; device = xmlNextElementSibling(device)) {
        rf_autofree char *words = of_host || !is(device, "hostdev") ? added(name, device) : NULL;
        if (words)
            json_object_set(found, rf_printable(words), json_true());
    }
    return found;
}

json_t *rf_added_devices(const struct rf_node_guest *guest, virDomainPtr domain)
{
    return find_added(guest->asked->name, domain, true);
}

static char *list_except(const json_t *devices, const json_t *except)
{
    char *list = NULL;
    const char *words;
    json_t *value;
    json_object_foreach((json_t *)devices, words, value)
    {
        if (!json_object_get(except, words))
            rf_append(&list, "%s%s", list ? ", " : "", words);
    }
    return list;
}

char *rf_added_devices_at_risk(virDomainPtr domain)
{
    rf_autojson json_t *found = find_added(virDomainGetName(domain), domain, false);
    return list_except(found, NULL);
}

char *rf_added_devices_lost(const struct rf_node_guest *guest, const json_t *before, virDomainPtr domain)
{
    rf_autojson json_t *now = rf_added_devices(guest, domain);
    rf_autofree char *list = list_except(before, now);
    return list ? rf_format("%s no longer has these devices; add them again: %s", guest->asked->name, list) : NULL;
}

/* A copy keeps the path of the console's log, which only one of the two can open. */
char *rf_domain_original(const char *name, const char *xml)
{
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("domain", xml, NULL) : NULL;
    const xmlNode *serial = document ? rf_xml_child(rf_xml_child(rf_xml_root(document), "devices"), "serial") : NULL;
    rf_autofree char *log = rf_xml_attribute(rf_xml_child(serial, "log"), "file");
    char *start = log ? strrchr(log, '/') : NULL, *end = start ? strstr(start, CONSOLE_SUFFIX) : NULL;
    if (!end)
        return NULL;
    *end = '\0';
    return strcmp(start + 1, name) == 0 ? NULL : rf_strdup(start + 1);
}
