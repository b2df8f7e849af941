/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Elements and attributes are matched by local name, because the namespaces differ between versions and vendors. */
#include "postinstall/guest/ovf.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/ova.h"
#include "postinstall/libvirt/xml.h"
#include "profiles/schema/profile.h"

#include <libxml/parser.h>
#include <libxml/uri.h>
#include <string.h>

enum { RESOURCE_CPU = 3, RESOURCE_MEMORY = 4, CORES_MAX = 4096, UNIT_BITS_MAX = 40 };

static bool is_element(const xmlNode *node, const char *name)
{
    return node->type == XML_ELEMENT_NODE && xmlStrEqual(node->name, (const xmlChar *)name);
}

static xmlNode *first_child(const xmlNode *node)
{
    return node ? node->children : NULL;
}

static char *child_text(const xmlNode *parent, const char *name)
{
    const xmlNode *child = rf_xml_child(parent, name);
    return child ? (char *)xmlNodeGetContent(child) : NULL;
}

static uint64_t child_number(const xmlNode *parent, const char *name)
{
    rf_autofree char *text = child_text(parent, name);
    return text ? strtoull(text, NULL, 10) : 0;
}

static const xmlNode *find(const xmlNode *parent, const char *name, const char *attribute, const char *value)
{
    for (const xmlNode *child = first_child(parent); child && value; child = child->next) {
        rf_autofree char *found = is_element(child, name) ? rf_xml_attribute(child, attribute) : NULL;
        if (found && strcmp(found, value) == 0)
            return child;
    }
    return NULL;
}

/* Units are "byte * 2^20", or a word such as "MegaBytes". */
static uint64_t memory_of(const xmlNode *item)
{
    rf_autofree char *unit = child_text(item, "AllocationUnits");
    const char *power = unit ? strstr(unit, "2^") : NULL, *initial = unit && *unit ? strchr("bKMG", *unit) : NULL;
    const uint64_t by_word = !initial ? 20 : *initial == 'G' ? 30 : *initial == 'M' ? 20 : *initial == 'K' ? 10 : 0;
    const uint64_t bits = power ? strtoull(power + 2, NULL, 10) : by_word;
    const uint64_t quantity = child_number(item, "VirtualQuantity");
    return bits <= UNIT_BITS_MAX && quantity <= (16 * RF_TIB) >> bits ? quantity << bits : 0;
}

static const char *firmware_of(const xmlNode *system, const xmlNode *hardware)
{
    const xmlNode *machine = rf_xml_child(system, "Machine");
    rf_autofree char *vmware = rf_xml_attribute(find(hardware, "Config", "key", "firmware"), "value");
    rf_autofree char *vbox = rf_xml_attribute(rf_xml_child(rf_xml_child(machine, "Hardware"), "Firmware"), "type");
    const char *stated = vmware ? vmware : vbox;
    if (stated)
        return strcasestr(stated, "efi") ? "uefi" : "bios";
    return machine ? "bios" : NULL; /* VirtualBox omits its default */
}

/* `added` holds the ids of the disks that `files` has. */
static int add_disk(const xmlNode *envelope, const xmlNode *disk, json_t *added, json_t *files, rf_error **err)
{
    rf_autofree char *id = rf_xml_attribute(disk, "diskId"), *reference = rf_xml_attribute(disk, "fileRef");
    if (id && json_object_get(added, id))
        return 0;
    if (json_array_size(files) == RF_GUEST_DISKS_MAX)
        return rf_fail(err, RF_FAILED, "a guest can have at most %d disks", RF_GUEST_DISKS_MAX);
    const xmlNode *file = find(rf_xml_child(envelope, "References"), "File", "id", reference);
    rf_autofree char *href = rf_xml_attribute(file, "href"), *parent = rf_xml_attribute(disk, "parentRef");
    rf_autofree char *compression = rf_xml_attribute(file, "compression"), *chunk = rf_xml_attribute(file, "chunkSize");
    rf_autofree char *name = href ? xmlURIUnescapeString(href, 0, NULL) : NULL;
    if (!id || !name)
        return rf_fail(err, RF_FAILED, "the OVF describes a disk without a file; import the disk files individually");
    if (parent)
        return rf_fail(err, RF_FAILED, "a disk in the OVF depends on a parent; merge the snapshots and export again");
    if (!rf_ova_plain_name(name))
        return rf_fail(err, RF_FAILED, "the OVF refers to a disk by a path or URL; only plain file names are allowed");
    if (chunk || (compression && *compression && strcmp(compression, "identity") != 0))
        return rf_fail(err, RF_FAILED,
                       "%s is compressed or split into chunks; unpack it and import the disk files individually", name);
    json_object_set_new_nocheck(added, id, json_true());
    return json_array_append_new(files, json_string_nocheck(name));
}

/* A disk's HostResource is "ovf:/disk/ID" or "/disk/ID". */
static int read_item(const xmlNode *envelope, const xmlNode *item, json_t *added, struct rf_ovf *ovf, rf_error **err)
{
    const uint64_t type = child_number(item, "ResourceType"), quantity = child_number(item, "VirtualQuantity");
    rf_autofree char *resource = child_text(item, "HostResource");
    const char *path = resource ? strstr(resource, "/disk/") : NULL;
    if (type == RESOURCE_CPU && !ovf->cores && quantity <= CORES_MAX)
        ovf->cores = (unsigned)quantity;
    if (type == RESOURCE_MEMORY && !ovf->memory)
        ovf->memory = memory_of(item);
    const char *id = path ? path + strlen("/disk/") : NULL;
    if (!id || json_object_get(added, id)) /* before the search, so that repeated items cost nothing */
        return 0;
    const xmlNode *disk = find(rf_xml_child(envelope, "DiskSection"), "Disk", "diskId", id);
    return add_disk(envelope, disk, added, ovf->files, err);
}

static int read_envelope(const xmlNode *envelope, struct rf_ovf *ovf, rf_error **err)
{
    const xmlNode *system = rf_xml_child(envelope, "VirtualSystem");
    const xmlNode *hardware = rf_xml_child(system, "VirtualHardwareSection");
    rf_autojson json_t *added = json_object();
    if (!system || rf_xml_count(envelope, "VirtualSystem") != 1)
        return rf_fail(err, RF_FAILED, "the OVF must describe exactly one VM; export each VM separately");
    for (const xmlNode *item = first_child(hardware); item; item = item->next)
        if ((is_element(item, "Item") || is_element(item, "StorageItem")) &&
            read_item(envelope, item, added, ovf, err) < 0)
            return -1;
    for (const xmlNode *disk = first_child(rf_xml_child(envelope, "DiskSection")); disk; disk = disk->next)
        if (is_element(disk, "Disk") && add_disk(envelope, disk, added, ovf->files, err) < 0)
            return -1;
    ovf->firmware = firmware_of(system, hardware);
    return json_array_size(ovf->files) ? 0 : rf_fail(err, RF_FAILED, "the OVF describes no disk");
}

int rf_ovf_parse(const char *text, size_t size, struct rf_ovf *ret_ovf, rf_error **err)
{
    /* Without XML_PARSE_NOENT and XML_PARSE_DTDLOAD, libxml2 loads no entity or DTD. */
    const int options = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    rf_autoxml xmlDoc *document = size <= RF_OVF_MAX ? xmlReadMemory(text, (int)size, "ovf", NULL, options) : NULL;
    *ret_ovf = (struct rf_ovf){.files = json_array()};
    if (!document || !rf_xml_root(document))
        return rf_fail(err, RF_FAILED, "the OVF is not well-formed XML; copy or export it again");
    if (document->intSubset)
        return rf_fail(err, RF_FAILED, "the OVF has a DOCTYPE, which could declare external entities; remove it");
    return read_envelope(rf_xml_root(document), ret_ovf, err);
}
