/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/snapshot_disks.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/qmp.h"
#include "postinstall/libvirt/xml.h"

#include <string.h>

static bool has(const json_t *object, const char *key, const char *value)
{
    return strcmp(rf_json_string(object, key) ?: "", value) == 0;
}

/* -1 if the image cannot be read. */
static int image_has(const char *path, const char *name)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *text = NULL;
    if (!rf_exists(path))
        return 0;
    if (rf_run_output(runner, RF_ARGV("qemu-img", "info", "-U", "--output=json", "-f", "qcow2", path), &text, NULL) < 0)
        return -1;
    rf_autojson json_t *info = json_loads(text, 0, NULL);
    const json_t *snapshots = json_object_get(info, "snapshots");
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (has(json_array_get(snapshots, i), "name", name))
            return 1;
    return info ? 0 : -1;
}

static bool is_included(const xmlNode *disks, const char *target)
{
    for (const xmlNode *disk = disks ? disks->children : NULL; disk; disk = disk->next) {
        rf_autofree char *name = rf_xml_attribute(disk, "name"), *kind = rf_xml_attribute(disk, "snapshot");
        if (name && target && strcmp(name, target) == 0)
            return kind && strcmp(kind, "internal") == 0;
    }
    return false;
}

char *rf_snapshot_lacking_disk(virDomainSnapshotPtr snapshot)
{
    rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshot, 0);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    const xmlNode *root = document ? rf_xml_root(document) : NULL;
    const xmlNode *devices = rf_xml_child(rf_xml_child(root, "domain"), "devices");
    for (const xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
        rf_autofree char *path = rf_xml_attribute(rf_xml_child(disk, "source"), "file");
        if (path && is_included(rf_xml_child(root, "disks"), target) &&
            image_has(path, virDomainSnapshotGetName(snapshot)) == 0)
            return RF_STEAL(path);
    }
    return NULL;
}

/* libvirt chooses its address. */
static int attach(virDomainPtr domain, const xmlDoc *document, xmlNode *disk)
{
    xmlNode *address = rf_xml_child(disk, "address");
    xmlUnlinkNode(address);
    xmlFreeNode(address);
    rf_autofree char *text = rf_xml_node_text(document, disk);
    return virDomainAttachDeviceFlags(domain, text, VIR_DOMAIN_AFFECT_CURRENT);
}

int rf_snapshot_attach_disks(virDomainPtr domain, const char *name, rf_error **err)
{
    virDomainSnapshotPtr snapshot = virDomainSnapshotLookupByName(domain, name, 0);
    rf_autofree char *xml = snapshot ? virDomainSnapshotGetXMLDesc(snapshot, 0) : NULL;
    if (snapshot)
        virDomainSnapshotFree(snapshot);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    if (!document)
        return rf_fail(err, RF_FAILED, "cannot read snapshot %s of %s", name, virDomainGetName(domain));
    const xmlNode *root = rf_xml_root(document), *devices = rf_xml_child(rf_xml_child(root, "domain"), "devices");
    for (xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev"), *present = NULL;
        rf_autofree char *path = rf_xml_attribute(rf_xml_child(disk, "source"), "file");
        if (!path || !is_included(rf_xml_child(root, "disks"), target))
            continue;
        const int attached = rf_domain_attached_as(domain, path, &present, err);
        if (attached < 0)
            return -1;
        if (!attached && attach(domain, document, disk) < 0)
            return rf_libvirt_fail(err, "cannot attach %s to save its present state; shut %s down and try again", path,
                                   virDomainGetName(domain));
    }
    return 0;
}

static int delete_live(virDomainPtr domain, const char *path, const char *name, rf_error **err)
{
    rf_autojson json_t *devices = rf_qmp(domain, "query-block", json_object(), err);
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *image = json_object_get(json_array_get(devices, i), "inserted");
        if (!strstr(rf_json_string(image, "file") ?: "", path)) /* a path, or JSON that contains it */
            continue;
        json_t *arguments = json_pack("{s:s,s:s}", "device", rf_json_string(image, "node-name"), "name", name);
        rf_autojson json_t *done = rf_qmp(domain, "blockdev-snapshot-delete-internal-sync", arguments, err);
        return done ? 0 : -1;
    }
    return devices ? 0 : -1;
}

static int delete_stored(const char *path, const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autorunner rf_runner *patient = rf_runner_patient(runner);
    return rf_run_argv(patient, RF_ARGV("qemu-img", "snapshot", "-d", name, path), err);
}

int rf_snapshot_delete_remains(virDomainPtr domain, virDomainSnapshotPtr snapshot, rf_error **err)
{
    const char *name = virDomainSnapshotGetName(snapshot);
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    const int active = disks ? rf_domain_active(domain, err) : -1;
    if (active < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        if (path && image_has(path, name) > 0 &&
            (active ? delete_live(domain, path, name, err) : delete_stored(path, name, err)) < 0)
            return rf_wrap(err, "cannot remove snapshot %s from %s", name, path);
    }
    if (virDomainSnapshotDelete(snapshot, VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY) < 0)
        return rf_libvirt_fail(err, "cannot remove snapshot %s of %s", name, virDomainGetName(domain));
    return 0;
}
