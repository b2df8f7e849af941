/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/added_devices.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/lifecycle.h"

#include <string.h>

#define CONSOLE_SUFFIX "-console.log"

enum { SERIAL_MAX = 20 };

/* libvirt adds these by itself. */
static const char *const implied[] = {"audio", "controller", "emulator", "memballoon"};
/* Every guest has one of each. */
static const char *const standard[] = {"channel", "rng", "serial"};

static bool starts_with(const char *text, const char *prefix)
{
    return text && rf_starts_with(text, prefix);
}

static bool is(const xmlNode *device, const char *kind)
{
    return xmlStrEqual(device->name, (const xmlChar *)kind);
}

static bool has_attribute(const xmlNode *device, const char *name, const char *value)
{
    rf_autofree char *found = rf_xml_attribute(device, name);
    return strcmp(found ?: "", value) == 0;
}

static bool is_data_disk(const char *serial)
{
    const char *number = starts_with(serial, "disk") ? serial + strlen("disk") : "";
    return *number && !number[strspn(number, "0123456789")];
}

/* The serial numbers are those of domain_xml.c. A CD drive's own media are hidden files with the guest's name,
 * or its seed or answer CD. */
static char *added_disk(const char *name, const xmlNode *disk)
{
    const xmlNode *source = rf_xml_child(disk, "source");
    rf_autofree char *serial = (char *)xmlNodeGetContent(rf_xml_child(disk, "serial"));
    rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
    rf_autofree char *path = rf_xml_attribute(source, "file") ?: rf_xml_attribute(source, "dev");
    rf_autofree char *hidden = rf_format("/.%s.", name);
    rf_autofree char *image = rf_format("/%s.", name);
    const bool own_path = strstr(path ?: image, image) || starts_with(path, "/dev/drbd");
    if (!source || (!path && has_attribute(disk, "type", "file"))) /* an ejected CD leaves an empty source */
        return strstr("sdb sdc sds", target ?: "") ? NULL : rf_format("the empty drive %s", target);
    if (strstr(path ?: "", hidden) || (own_path && strstr(path ?: "", "/richtfest-seeds/")) ||
        (serial && (strcmp(serial, "seed") == 0 || strcmp(serial, "artefacts") == 0)) ||
        (serial && own_path && (strncmp(name, serial, SERIAL_MAX) == 0 || is_data_disk(serial))))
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

static bool is_implied(const xmlNode *device)
{
    if (is(device, "console"))
        return !has_attribute(rf_xml_child(device, "target"), "type", "virtio");
    if (is(device, "controller") && has_attribute(device, "type", "usb"))
        return has_attribute(device, "index", "0");
    for (size_t i = 0; i < RF_COUNT(implied); i++)
        if (is(device, implied[i]))
            return !has_attribute(device, "type", "scsi") ||
                   (has_attribute(device, "index", "0") && has_attribute(device, "model", "virtio-scsi"));
    return has_attribute(device, "bus", "ps2") || has_attribute(device, "model", "itco");
}

static char *other_device(const xmlNode *device)
{
    size_t number = 0;
    if (is_implied(device))
        return NULL;
    for (const xmlNode *earlier = device; earlier; earlier = earlier->prev)
        number += xmlStrEqual(earlier->name, device->name) && !is_implied(earlier);
    if (number == 1 && is(device, "serial") && !has_attribute(device, "type", "pty"))
        return rf_strdup("the redirection of COM1");
    for (size_t i = 0; number == 1 && i < RF_COUNT(standard); i++)
        if (is(device, standard[i]))
            return NULL;
    return number == 1 ? rf_format("the <%s> device", device->name)
                       : rf_format("<%s> device %zu", device->name, number);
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

static xmlNode *devices_of(const xmlDoc *document)
{
    return document ? rf_xml_child(rf_xml_root(document), "devices") : NULL;
}

static void describe_arguments(json_t *found, const xmlDoc *document)
{
    xmlNode *line = document ? rf_xml_child(rf_xml_root(document), "commandline") : NULL;
    for (xmlNode *argument = xmlFirstElementChild(line); argument; argument = xmlNextElementSibling(argument)) {
        rf_autofree char *value = rf_xml_attribute(argument, "value");
        /* Its options may hold a secret. */
        rf_autofree char *words = value ? rf_format("the QEMU argument %.*s", (int)strcspn(value, ","), value) : NULL;
        if (words && is(argument, "arg") && *value != '-' && !starts_with(value, "type=1,uuid="))
            json_object_set(found, rf_printable(words), json_true());
    }
}

/* The set of the devices that are either added or depend on the guest's settings. */
static json_t *describe(const char *name, const xmlDoc *document, bool with_host_devices)
{
    json_t *found = json_object();
    for (xmlNode *device = xmlFirstElementChild(devices_of(document)); device; device = xmlNextElementSibling(device)) {
        rf_autofree char *words = is(device, "hostdev")     ? host_device(device)
                                  : is(device, "disk")      ? added_disk(name, device)
                                  : is(device, "interface") ? added_nic(device)
                                                            : other_device(device);
        if (words && (with_host_devices || !is(device, "hostdev")))
            json_object_set(found, rf_printable(words), json_true());
    }
    describe_arguments(found, document);
    return found;
}

static json_t *describe_domain(const char *name, virDomainPtr domain, bool with_host_devices)
{
    rf_autofree char *text = domain ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE) : NULL;
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    json_t *found = describe(name, document, with_host_devices);
    rf_autofree char *now =
        with_host_devices && text && virDomainIsActive(domain) == 1 ? virDomainGetXMLDesc(domain, 0) : NULL;
    rf_autoxml xmlDoc *live = now ? rf_xml_parse("domain", now, NULL) : NULL;
    json_object_update_new(found, describe(name, live, true));
    return found;
}

json_t *rf_added_devices(const struct rf_node_guest *guest, virDomainPtr domain)
{
    return describe_domain(guest->asked->name, domain, true);
}

json_t *rf_added_devices_at_risk(virDomainPtr domain)
{
    return describe_domain(virDomainGetName(domain), domain, false);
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

char *rf_added_devices_dropped(const struct rf_node_guest *guest, const json_t *devices)
{
    /* A guest that has left the profile has no recipe. */
    rf_autoxml xmlDoc *next = guest->recipe && json_object_size(devices) ? rf_domain_xml(guest, false) : NULL;
    rf_autojson json_t *wanted = describe(guest->asked->name, next, false);
    return list_except(devices, wanted);
}

char *rf_added_devices_list(const struct rf_node_guest *guest)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, guest->asked->name, NULL);
    rf_autojson json_t *devices = rf_added_devices(guest, domain);
    return rf_added_devices_dropped(guest, devices);
}

char *rf_added_devices_keep(const struct rf_node_guest *guest, const char *xml, xmlDoc *next)
{
    rf_autoxml xmlDoc *former = xml ? rf_xml_parse("domain", xml, NULL) : NULL;
    rf_autojson json_t *before = describe(guest->asked->name, former, false);
    for (xmlNode *device = xmlFirstElementChild(devices_of(former)); device; device = xmlNextElementSibling(device))
        if (is(device, "hostdev")) /* its address may be taken now, and libvirt refuses a second boot order */
            rf_xml_remove(xmlAddChild(devices_of(next), xmlDocCopyNode(device, next, 1)),
                          (const char *const[]){"address", "boot", NULL});
    rf_autofree char *list = rf_added_devices_dropped(guest, before);
    return list ? rf_format("the new definition of %s drops devices; if it needs them, add them again: %s",
                            guest->asked->name, list)
                : NULL;
}

char *rf_added_devices_lost(const struct rf_node_guest *guest, const json_t *before, virDomainPtr domain)
{
    rf_autojson json_t *now = rf_added_devices(guest, domain), *gone = json_copy((json_t *)before);
    for (void *at = json_object_iter(now); at; at = json_object_iter_next(now, at))
        json_object_del(gone, json_object_iter_key(at));
    rf_autofree char *list = rf_added_devices_dropped(guest, gone);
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
