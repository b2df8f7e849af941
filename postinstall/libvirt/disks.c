/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/disks.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/disks.h"
#include "postinstall/storage/image.h"

#include <inttypes.h>
#include <string.h>

static const json_t *find_disk(const json_t *disks, const char *key, const char *value)
{
    for (size_t i = 0; value && i < json_array_size(disks); i++) {
        const char *found = rf_json_string(json_array_get(disks, i), key);
        if (found && strcmp(found, value) == 0)
            return json_array_get(disks, i);
    }
    return NULL;
}

static bool has(const json_t *disks, const char *key, const char *value)
{
    return find_disk(disks, key, value) != NULL;
}

static void add_disk(json_t *disks, const xmlNode *disk)
{
    const xmlNode *source = rf_xml_child(disk, "source");
    rf_autofree char *device = rf_xml_attribute(disk, "device");
    rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
    rf_autofree char *file = rf_xml_attribute(source, "file"), *block = rf_xml_attribute(source, "dev");
    rf_autofree char *format = rf_xml_attribute(rf_xml_child(disk, "driver"), "type");
    const char *path = file ? file : block;
    if (!target || (device && strcmp(device, "disk") != 0 && strcmp(device, "lun") != 0) ||
        rf_xml_child(disk, "readonly") || has(disks, "target", target) || has(disks, "path", path))
        return;
    const bool boot = (strcmp(target, "vda") == 0 || strcmp(target, "sda") == 0) && !has(disks, "target", "vda");
    json_array_insert_new(
        disks, boot ? 0 : json_array_size(disks),
        json_pack("{s:s,s:s*,s:s}", "target", target, "path", path, "format", format ? format : "qcow2"));
}

static int add_disks(json_t *disks, virDomainPtr domain, unsigned flags, rf_error **err)
{
    rf_autofree char *text = virDomainGetXMLDesc(domain, flags);
    if (!text)
        return rf_libvirt_fail(err, "cannot read the definition of %s", virDomainGetName(domain));
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", text, err);
    const xmlNode *devices = document ? rf_xml_child(rf_xml_root(document), "devices") : NULL;
    for (const xmlNode *node = devices ? devices->children : NULL; node; node = node->next)
        if (node->type == XML_ELEMENT_NODE && xmlStrEqual(node->name, (const xmlChar *)"disk"))
            add_disk(disks, node);
    return document ? 0 : -1;
}

json_t *rf_domain_disks(virDomainPtr domain, rf_error **err)
{
    rf_autojson json_t *disks = json_array();
    if (add_disks(disks, domain, VIR_DOMAIN_XML_INACTIVE, err) < 0 || add_disks(disks, domain, 0, err) < 0)
        return NULL;
    return RF_STEAL(disks);
}

json_t *rf_domain_disks_in_use(virDomainPtr domain, rf_error **err)
{
    rf_autojson json_t *disks = json_array();
    return add_disks(disks, domain, 0, err) < 0 ? NULL : RF_STEAL(disks);
}

int rf_domain_attached_as(virDomainPtr domain, const char *path, char **ret_target, rf_error **err)
{
    rf_autojson json_t *disks = json_array();
    if (add_disks(disks, domain, 0, err) < 0)
        return -1;
    const json_t *disk = find_disk(disks, "path", path);
    *ret_target = rf_strdup(rf_json_string(disk, "target"));
    return disk != NULL;
}

json_t *rf_domain_data_disk_sizes(virDomainPtr domain)
{
    rf_autojson json_t *disks = json_array(), *sizes = json_array();
    add_disks(disks, domain, 0, NULL);
    for (size_t i = 1; i < json_array_size(disks) && rf_domain_answers(domain); i++) {
        virDomainBlockInfo info = {0};
        virDomainGetBlockInfo(domain, rf_json_string(json_array_get(disks, i), "target"), &info, 0);
        json_array_append_new(sizes, json_integer((json_int_t)info.capacity));
    }
    rf_autojson json_t *next = json_array();
    add_disks(next, domain, VIR_DOMAIN_XML_INACTIVE, NULL);
    for (size_t i = json_array_size(disks); i < json_array_size(next) && rf_domain_answers(domain); i++) {
        const char *path = rf_json_field(json_array_get(next, i), "path"); /* it is attached at the next start */
        struct rf_image_size size = {0};
        if (rf_image_reachable(path))
            rf_image_size(path, &size, NULL);
        json_array_append_new(sizes, json_integer((json_int_t)size.capacity));
    }
    return json_array_size(sizes) ? RF_STEAL(sizes) : NULL;
}

static int find(rf_libvirt *libvirt, const char *name, virDomainPtr *ret_domain, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    return connection ? rf_domain_find(connection, name, ret_domain, err) : -1;
}

int rf_guest_disk_defined(const struct rf_node_guest *guest, size_t index, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    rf_autodisks struct rf_guest_disks own_disks = rf_guest_disks(guest);
    const int found = find(guest->node->libvirt, guest->asked->name, &domain, err);
    if (found <= 0)
        return found;
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    return disks ? has(disks, "path", own_disks.items[index].path) : -1;
}

static int refuse_more(const struct rf_node_guest *guest, const json_t *attached, rf_error **err)
{
    const char *name = guest->asked->name;
    if (json_array_size(attached) > rf_guest_disk_count(guest))
        return rf_fail(err, RF_FAILED,
                       "%s has %zu disks, but its profile only %zu; detach the others ('sudo virsh domblklist %s'), "
                       "and list further disks in `data_disks`",
                       name, json_array_size(attached), rf_guest_disk_count(guest), name);
    return 0;
}

int rf_guest_refuse_added_disks(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, name, NULL);
    rf_autojson json_t *defined = domain ? rf_domain_disks(domain, NULL) : NULL;
    rf_autojson json_t *in_use = domain ? rf_domain_disks_in_use(domain, NULL) : NULL;
    return refuse_more(guest, defined, err) < 0 ? -1 : refuse_more(guest, in_use, err);
}

int rf_guest_require_disks(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, name, err);
    rf_autojson json_t *attached = domain ? rf_domain_disks_in_use(domain, err) : NULL;
    if (!attached)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 1; i < rf_guest_disk_count(guest); i++)
        if (!has(attached, "path", disks.items[i].path))
            return rf_fail(err, RF_FAILED,
                           "disk %zu of %s is not attached yet; run 'richtfest apply --node', then shut the guest down "
                           "and start it again",
                           i + 1, name);
    return refuse_more(guest, attached, err);
}

int rf_domain_grow_disk(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *path, uint64_t bytes,
                        rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    rf_autojson json_t *opened = json_array();
    bytes += -bytes % 512; /* QEMU takes only whole sectors */
    rf_autofree char *size = rf_format("%" PRIu64, bytes);
    if (find(libvirt, name, &domain, err) < 0 || rf_image_prepare_growth(path, bytes, err) < 0)
        return -1;
    const int active = domain ? rf_domain_active(domain, err) : 0;
    if (active < 0 || (active && add_disks(opened, domain, 0, err) < 0))
        return -1;
    if (domain)
        rf_bitmaps_drop(domain, path);
    if (!has(opened, "path", path))
        return rf_run_argv(runner, RF_ARGV("qemu-img", "resize", "-q", "-f", "qcow2", path, size), err);
    if (virDomainBlockResize(domain, path, bytes, VIR_DOMAIN_BLOCK_RESIZE_BYTES) < 0)
        return rf_libvirt_fail(err, "cannot grow %s", path);
    return 0;
}

char *rf_disk_source_image(const xmlNode *source)
{
    rf_autofree char *device = rf_xml_attribute(source, "dev");
    return device && strstr(device, RF_POOLS_DIR "/") ? RF_STEAL(device) : rf_xml_attribute(source, "file");
}

void rf_disk_source_set(xmlNode *source, const char *path, bool block)
{
    xmlSetProp(source->parent, (const xmlChar *)"type", (const xmlChar *)(block ? "block" : "file"));
    xmlUnsetProp(source, (const xmlChar *)(block ? "file" : "dev"));
    xmlSetProp(source, (const xmlChar *)(block ? "dev" : "file"), (const xmlChar *)path);
}
