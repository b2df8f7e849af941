/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/replicated.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/record.h"

#include <string.h>

enum { BUTTON_SECONDS = 10 };

/* The boot disk is known by its target, wherever it is stored. A disk that was attached by hand is none of the list. */
static const char *new_source(const struct rf_guest_disks *disks, const char *target, const char *source)
{
    if (target && (strcmp(target, "vda") == 0 || strcmp(target, "sda") == 0))
        return disks->items[0].path;
    for (size_t i = 1; source && i < disks->count; i++)
        if (strcmp(source, disks->items[i].image) == 0 || strcmp(source, disks->items[i].device) == 0)
            return disks->items[i].path;
    return NULL;
}

static bool set_source(xmlNode *disk, const struct rf_guest_disks *disks)
{
    xmlNode *source = rf_xml_child(disk, "source");
    rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
    rf_autofree char *current = rf_xml_attribute(source, "dev") ?: rf_xml_attribute(source, "file");
    const char *path = source ? new_source(disks, target, current) : NULL;
    if (!path || (current && strcmp(current, path) == 0))
        return false;
    rf_disk_source_set(source, path, rf_starts_with(path, "/dev/"));
    return true;
}

/* A snapshot holds up to two copies of the domain. */
static bool set_sources(xmlNode *node, const struct rf_guest_disks *disks)
{
    bool changed = xmlStrEqual(node->name, (const xmlChar *)"disk") && set_source(node, disks);
    for (xmlNode *child = xmlFirstElementChild(node); child; child = xmlNextElementSibling(child))
        changed |= set_sources(child, disks);
    return changed;
}

static bool set_in(json_t *object, const char *key, const struct rf_guest_disks *disks)
{
    rf_autoxml xmlDoc *document = rf_xml_parse("definition", rf_json_string(object, key), NULL);
    if (!document || !set_sources(rf_xml_root(document), disks))
        return false;
    rf_autofree char *text = rf_xml_text(document);
    json_object_set_new(object, key, json_string(text));
    return true;
}

bool rf_definition_set_disks(json_t *definition, const struct rf_replica *replica, bool on_devices)
{
    rf_autodisks struct rf_guest_disks disks = rf_replica_disks("", replica, on_devices);
    const json_t *snapshots = json_object_get(definition, "snapshots");
    bool changed = set_in(definition, "domain", &disks);
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        changed |= set_in(json_array_get(snapshots, i), "xml", &disks);
    return changed;
}

/* Rewriting replaces the snapshot metadata, so the only other copy stays in a journal until that has succeeded. */
int rf_domain_set_disks(rf_libvirt *libvirt, const struct rf_replica *replica, bool on_devices, rf_error **err)
{
    const char *name = replica->guest;
    rf_autofree char *journal = rf_record_path(rf_record("", RF_REC_NEXT_DEFINITION, name));
    const bool interrupted = rf_record_exists(rf_record("", RF_REC_NEXT_DEFINITION, name));
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    if (virDomainSetAutostart(domain, 0) < 0)
        return rf_libvirt_fail(err, "cannot disable autostart of guest %s", name);
    rf_autojson json_t *definition = interrupted ? rf_record_load_from(RF_REC_NEXT_DEFINITION, journal, err)
                                                 : rf_definition_read(libvirt, name, err);
    if (!definition)
        return -1;
    if (!rf_definition_set_disks(definition, replica, on_devices) && !interrupted)
        return 0;
    if (rf_record_save(rf_record("", RF_REC_NEXT_DEFINITION, name), definition, err) < 0 ||
        rf_definition_write(libvirt, definition, err) < 0)
        return -1;
    return rf_record_remove(rf_record("", RF_REC_NEXT_DEFINITION, name), err);
}

/* A guest that is still booting misses the first press of the button. */
int rf_domain_shut_down(rf_libvirt *libvirt, const char *name, unsigned seconds, rf_error **err)
{
    const double deadline = rf_now() + seconds;
    for (unsigned round = 0; rf_now() < deadline; round++, sleep(1)) {
        struct rf_domain_status status;
        if (rf_domain_status(libvirt, name, &status, err) < 0)
            return -1;
        if (!status.active)
            return 1;
        if (round % BUTTON_SECONDS == 0 && status.running)
            rf_domain_request_shutdown(libvirt, name, NULL);
    }
    return 0;
}

static bool out_of_space(virDomainPtr domain, const char *target)
{
    virDomainDiskError errors[RF_GUEST_DISKS_MAX] = {0};
    const int count = virDomainGetDiskErrors(domain, errors, RF_COUNT(errors), 0);
    bool full = false;
    for (int i = 0; i < count; i++) {
        full |= errors[i].error == VIR_DOMAIN_DISK_ERROR_NO_SPACE && strcmp(errors[i].disk, target) == 0;
        free(errors[i].disk);
    }
    return full;
}

int rf_domain_disk_usage(rf_libvirt *libvirt, const char *name, const char *path, struct rf_disk_usage *ret_usage,
                         rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree char *target = NULL;
    virDomainBlockInfo disk;
    const int attached = domain ? rf_domain_attached_as(domain, path, &target, err) : -1;
    if (attached <= 0)
        return attached;
    if (virDomainGetBlockInfo(domain, path, &disk, 0) < 0)
        return rf_libvirt_fail(err, "cannot query disk %s of guest %s", target, name);
    const bool full = out_of_space(domain, target);
    /* libvirt reports the size of the device until QEMU has written to it. */
    const uint64_t written = disk.allocation < disk.physical ? disk.allocation : 0;
    *ret_usage = (struct rf_disk_usage){.capacity = disk.capacity,
                                        .memory = virDomainGetMaxMemory(domain) * RF_KIB,
                                        .allocated = full ? disk.physical : written,
                                        .full = full};
    return 1;
}
