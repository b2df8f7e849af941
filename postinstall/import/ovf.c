/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Elements and attributes are matched by local name, because the namespaces differ between versions and vendors. */
#include "postinstall/import/ovf.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/import/ova.h"
#include "profiles/schema/profile.h"

#include <ctype.h>
#include <libxml/uri.h>
#include <string.h>

enum {
    RESOURCE_CPU = 3,
    RESOURCE_MEMORY = 4,
    RESOURCE_NIC = 10,
    RESOURCE_FLOPPY = 14,
    RESOURCE_DVD = 16,
    NICS_MAX = 32,
    CORES_MAX = 4096,
    UNIT_BITS_MAX = 40
};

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

static bool attribute_is(const xmlNode *node, const char *name, const char *value)
{
    rf_autofree char *found = rf_xml_attribute(node, name);
    return found && strcasecmp(found, value) == 0;
}

static json_int_t attribute_number(const xmlNode *node, const char *name)
{
    rf_autofree char *text = rf_xml_attribute(node, name);
    return text && isdigit((unsigned char)*text) ? strtoll(text, NULL, 10) : 0;
}

/* Units are "byte * 2^20", or a word such as "MegaBytes". 0 for an absurd size. */
static uint64_t bytes_of(uint64_t quantity, const char *unit, unsigned default_bits)
{
    static const char initials[] = "BKMGT";
    const char *power = unit ? strchr(unit, '^') : NULL;
    const char *initial = unit && *unit ? strchr(initials, toupper((unsigned char)*unit)) : NULL;
    const uint64_t bits = power     ? strtoull(power + 1, NULL, 10)
                          : initial ? 10 * (uint64_t)(initial - initials)
                                    : default_bits;
    return bits <= UNIT_BITS_MAX && quantity <= (64 * RF_TIB) >> bits ? quantity << bits : 0;
}

/* oVirt's BiosType is 2 for UEFI, and 3 with Secure Boot. */
static const char *firmware_of(const xmlNode *system, const xmlNode *hardware)
{
    const xmlNode *machine = rf_xml_child(system, "Machine");
    const xmlNode *xen = find(hardware, "VirtualSystemOtherConfigurationData", "Name", "HVM_boot_params");
    rf_autofree char *vmware = rf_xml_attribute(find(hardware, "Config", "key", "firmware"), "value");
    rf_autofree char *vbox = rf_xml_attribute(rf_xml_child(rf_xml_child(machine, "Hardware"), "Firmware"), "type");
    rf_autofree char *parameters = child_text(xen, "Value");
    const char *stated = vmware ?: vbox ?: strstr(parameters ?: "", "firmware");
    if (stated)
        return strcasestr(stated, "efi") ? "uefi" : "bios";
    if (rf_xml_child(system, "BiosType"))
        return child_number(system, "BiosType") >= 2 ? "uefi" : "bios";
    return machine ? "bios" : NULL; /* VirtualBox omits its default */
}

static bool is_windows(const xmlNode *system)
{
    const xmlNode *section = rf_xml_child(system, "OperatingSystemSection");
    rf_autofree char *type = rf_xml_attribute(section, "osType"), *text = child_text(system, "OperatingSystemSection");
    return (type && rf_starts_with(type, "win")) || (text && strcasestr(text, "windows"));
}

struct reader {
    const xmlNode *envelope, *system;
    const char *configuration; /* " ID ", or NULL */
    json_t *added, *others;    /* the ids of disks that are listed, and of those that are left out */
    bool has_boot_disk;
    struct rf_ovf *ovf;
};

/* An appliance may ask for it at deployment, as "${PROPERTY}". */
static uint64_t capacity_of(const struct reader *reader, const xmlNode *disk)
{
    rf_autofree char *text = rf_xml_attribute(disk, "capacity"),
                     *unit = rf_xml_attribute(disk, "capacityAllocationUnits");
    rf_autofree char *key = text && strncmp(text, "${", 2) == 0 ? strndup(text + 2, strcspn(text + 2, "}")) : NULL;
    json_int_t quantity = attribute_number(disk, "capacity");
    for (const xmlNode *section = reader->system->children; key && section && !quantity; section = section->next)
        quantity = attribute_number(find(section, "Property", "key", key), "value");
    return bytes_of((uint64_t)quantity, unit, 0);
}

static int add_file(const xmlNode *file, json_t *entry, rf_error **err)
{
    rf_autofree char *href = rf_xml_attribute(file, "href"), *compression = rf_xml_attribute(file, "compression");
    rf_autofree char *name = href ? xmlURIUnescapeString(href, 0, NULL) : NULL;
    const bool gzip = attribute_is(file, "compression", "gzip");
    if (!name)
        return rf_fail(err, RF_FAILED, "the OVF refers to a file that it does not list; name the disk files instead");
    const char *relative = strncmp(name, "./", 2) == 0 ? name + 2 : name;
    if (!rf_ova_relative_name(relative))
        return rf_fail(err, RF_FAILED, "the OVF refers to a disk by a path or URL; name the disk files instead");
    if (compression && *compression && !gzip && strcmp(compression, "identity") != 0)
        return rf_fail(err, RF_FAILED, "%s is not compressed with gzip; unpack it and name the disk files instead",
                       name);
    json_object_set_new(entry, "file", json_string_nocheck(relative));
    return json_object_update_new(entry,
                                  json_pack("{s:b,s:I,s:I}", "gzip", gzip, "size", attribute_number(file, "size"),
                                            "chunk", attribute_number(file, "chunkSize")));
}

static int add_disk(struct reader *reader, const xmlNode *disk, rf_error **err)
{
    rf_autofree char *id = rf_xml_attribute(disk, "diskId"), *reference = rf_xml_attribute(disk, "fileRef");
    rf_autofree char *parent = rf_xml_attribute(disk, "parentRef");
    json_t *disks = reader->ovf->disks;
    if (!id)
        return rf_fail(err, RF_FAILED, "the OVF attaches a disk that it does not list; name the disk files instead");
    if (json_array_size(disks) == RF_GUEST_DISKS_MAX)
        return rf_fail(err, RF_FAILED, "a guest can have at most %d disks", RF_GUEST_DISKS_MAX);
    if (parent && *parent)
        return rf_fail(err, RF_FAILED, "a disk in the OVF depends on a parent; merge the snapshots and export again");
    rf_autojson json_t *entry = json_pack("{s:I}", "capacity", (json_int_t)capacity_of(reader, disk));
    const bool blank = !reference || !*reference;
    if (blank && !rf_json_integer(entry, "capacity", 0))
        return rf_fail(err, RF_FAILED, "the OVF has a blank disk without a size; name the other disk files instead");
    if (!blank && add_file(find(rf_xml_child(reader->envelope, "References"), "File", "id", reference), entry, err) < 0)
        return -1;
    const bool boots =
        !reader->has_boot_disk && (attribute_is(disk, "isBootable", "true") || attribute_is(disk, "boot", "true"));
    const bool first_with_data = !blank && !json_object_get(json_array_get(disks, 0), "file");
    reader->has_boot_disk |= boots && !blank;
    json_object_set_new_nocheck(reader->added, id, json_true());
    return json_array_insert(disks, (boots && !blank) || first_with_data ? 0 : json_array_size(disks), entry);
}

static void add_nic(const xmlNode *item, json_t *nics)
{
    rf_autofree char *network = child_text(item, "Connection");
    rf_autofree char *mac = child_text(item, "Address") ?: child_text(item, "MACAddress");
    if (json_array_size(nics) < NICS_MAX)
        json_array_append_new(nics, json_pack("{s:s*,s:s*}", "network", network, "mac", mac && *mac ? mac : NULL));
}

/* An item of the default configuration (`chosen`) overrides a general one. */
static void read_hardware(const xmlNode *item, uint64_t type, bool chosen, struct rf_ovf *ovf)
{
    const uint64_t quantity = child_number(item, "VirtualQuantity");
    rf_autofree char *unit = child_text(item, "AllocationUnits"), *subtype = child_text(item, "ResourceSubType");
    if (type == RESOURCE_CPU && (chosen || !ovf->cores) && quantity && quantity <= CORES_MAX)
        ovf->cores = (unsigned)quantity;
    if (type == RESOURCE_MEMORY && (chosen || !ovf->memory) && quantity)
        ovf->memory = bytes_of(quantity, unit, 20);
    if (type == RESOURCE_NIC)
        add_nic(item, ovf->nics);
    ovf->tpm |= subtype && strcmp(subtype, "vmware.vtpm") == 0;
}

/* A disk's HostResource is "ovf:/disk/ID", "/disk/ID" or "ovf:disk/ID". */
static int read_item(struct reader *reader, const xmlNode *item, rf_error **err)
{
    const uint64_t type = child_number(item, "ResourceType");
    rf_autofree char *resource = child_text(item, "HostResource"), *only = rf_xml_attribute(item, "configuration");
    rf_autofree char *listed = only && reader->configuration ? rf_format(" %s ", only) : NULL;
    const char *path = resource ? strstr(resource, "disk/") : NULL, *id = path ? path + strlen("disk/") : NULL;
    const bool bound = attribute_is(item, "bound", "min") || attribute_is(item, "bound", "max");
    if (bound || (listed && !strstr(listed, reader->configuration)) ||
        (type >= RESOURCE_FLOPPY && type <= RESOURCE_DVD))
        return id ? json_object_set_new_nocheck(reader->others, id, json_true()) : 0;
    read_hardware(item, type, listed, reader->ovf);
    if (!id || json_object_get(reader->added, id)) /* before the search, so that repeated items cost nothing */
        return 0;
    return add_disk(reader, find(rf_xml_child(reader->envelope, "DiskSection"), "Disk", "diskId", id), err);
}

static int read_disks(struct reader *reader, const xmlNode *hardware, rf_error **err)
{
    for (const xmlNode *item = first_child(hardware); item; item = item->next)
        if ((is_element(item, "Item") || is_element(item, "StorageItem") || is_element(item, "EthernetPortItem")) &&
            read_item(reader, item, err) < 0)
            return -1;
    for (const xmlNode *disk = first_child(rf_xml_child(reader->envelope, "DiskSection")); disk; disk = disk->next) {
        rf_autofree char *id = is_element(disk, "Disk") ? rf_xml_attribute(disk, "diskId") : NULL;
        if (id && !json_object_get(reader->added, id) && !json_object_get(reader->others, id) &&
            add_disk(reader, disk, err) < 0)
            return -1;
    }
    if (!json_object_get(json_array_get(reader->ovf->disks, 0), "file"))
        return rf_fail(err, RF_FAILED, "the OVF describes no disk with data; install from its ISO with 'guest cdrom'");
    return 0;
}

static char *default_configuration(const xmlNode *envelope)
{
    const xmlNode *section = rf_xml_child(envelope, "DeploymentOptionSection");
    rf_autofree char *id = rf_xml_attribute(
        find(section, "Configuration", "default", "true") ?: rf_xml_child(section, "Configuration"), "id");
    return id ? rf_format(" %.200s ", id) : NULL;
}

static int read_envelope(const xmlNode *envelope, struct rf_ovf *ovf, rf_error **err)
{
    const xmlNode *parent = envelope;
    while (rf_xml_child(parent, "VirtualSystemCollection"))
        parent = rf_xml_child(parent, "VirtualSystemCollection");
    const xmlNode *system = rf_xml_child(parent, "VirtualSystem");
    const xmlNode *hardware = rf_xml_child(system, "VirtualHardwareSection");
    if (!system || rf_xml_count(envelope, "VirtualSystem") != 1)
        return rf_fail(err, RF_FAILED, "the OVF must describe exactly one VM; export each VM separately");
    rf_autojson json_t *added = json_object(), *others = json_object();
    rf_autofree char *configuration = default_configuration(envelope);
    struct reader reader = {envelope, system, configuration, added, others, false, ovf};
    ovf->firmware = firmware_of(system, hardware);
    ovf->windows = is_windows(system);
    return read_disks(&reader, hardware, err);
}

int rf_ovf_parse(const char *text, size_t size, struct rf_ovf *ret_ovf, rf_error **err)
{
    rf_autoxml xmlDoc *document = rf_ovf_document(text, size, err);
    *ret_ovf = (struct rf_ovf){.nics = json_array(), .disks = json_array()};
    return document ? read_envelope(rf_xml_root(document), ret_ovf, err) : -1;
}

void rf_ovf_clear(struct rf_ovf *ovf)
{
    json_decref(ovf->nics);
    json_decref(ovf->disks);
    *ovf = (struct rf_ovf){0};
}
