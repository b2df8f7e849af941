/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/snapshot_disks.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/qmp.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/storage/image.h"

#include <string.h>

/* The image's snapshot table, which the caller owns. NULL if the image cannot be read. */
static json_t *stored_in(const char *path)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (!rf_exists(path))
        return json_array();
    rf_autojson json_t *info = rf_image_info(runner, path, true, NULL);
    return info ? json_incref(json_object_get(info, "snapshots")) ?: json_array() : NULL;
}

static size_t count_named(const json_t *table, const char *name)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(table); i++)
        count += rf_json_is(json_array_get(table, i), "name", name);
    return count;
}

/* -1 if the image cannot be read. */
static int image_has(const char *path, const char *name)
{
    rf_autojson json_t *table = stored_in(path);
    return table ? count_named(table, name) > 0 : -1;
}

char *rf_snapshot_names_in(const char *const *images)
{
    rf_autojson json_t *seen = json_object();
    char *names = NULL;
    for (; *images; images++) {
        rf_autojson json_t *table = stored_in(*images);
        for (size_t i = 0; i < json_array_size(table); i++) {
            const char *name = rf_json_string(json_array_get(table, i), "name");
            if (!name || rf_snapshot_is_expendable(name) || json_object_get(seen, name))
                continue;
            json_object_set_new(seen, name, json_true());
            rf_append(&names, "%s%s", names ? ", " : "", name);
        }
    }
    return names;
}

/* QEMU looks for a snapshot with that ID first, and then takes the oldest one of that name. */
static int refuse_ambiguous(const char *path, const char *name, bool exists, rf_error **err)
{
    rf_autojson json_t *table = stored_in(path);
    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *other = json_array_get(table, i);
        if (rf_json_is(other, "id", name) && !rf_json_is(other, "name", name))
            return rf_fail(err, RF_FAILED, "QEMU takes '%s' for the ID of snapshot '%s' in %s; %s", name,
                           rf_json_string(other, "name"), path,
                           exists ? "delete that snapshot first, or choose another one" : "choose another name");
    }
    if (count_named(table, name) <= (exists ? 1 : 0))
        return 0;
    return rf_fail(err, RF_FAILED, "%s has an older snapshot named '%s'; %s", path, name,
                   exists ? "while the guest is off, remove that one with 'qemu-img snapshot -d'"
                          : "choose another name");
}

int rf_snapshot_check_new_name(virDomainPtr domain, const char *name, rf_error **err)
{
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        if (path && refuse_ambiguous(path, name, false, err) < 0)
            return -1;
    }
    return disks ? 0 : -1;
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

/* The files and devices that hold the snapshot, as an array that the caller owns. */
static json_t *paths_of(virDomainSnapshotPtr snapshot, bool with_devices)
{
    rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshot, 0);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    const xmlNode *root = document ? rf_xml_root(document) : NULL;
    const xmlNode *devices = rf_xml_child(rf_xml_child(root, "domain"), "devices");
    json_t *paths = json_array();
    for (const xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        const xmlNode *source = rf_xml_child(disk, "source");
        rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
        rf_autofree char *path = rf_disk_source_image(source) ?: with_devices ? rf_xml_attribute(source, "dev") : NULL;
        if (path && is_included(rf_xml_child(root, "disks"), target))
            json_array_append_new(paths, json_string(path));
    }
    return paths;
}

char *rf_snapshot_lacking_disk(virDomainSnapshotPtr snapshot)
{
    rf_autojson json_t *paths = paths_of(snapshot, false);
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        if (image_has(path, virDomainSnapshotGetName(snapshot)) == 0)
            return rf_strdup(path);
    }
    return NULL;
}

/* The file or device behind that target, which the caller frees; "" for an empty drive. NULL if there is no drive. */
static char *source_of(const xmlNode *domain, const char *target)
{
    const xmlNode *devices = rf_xml_child(domain, "devices");
    for (const xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        const xmlNode *source = rf_xml_child(disk, "source");
        rf_autofree char *own = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
        if (own && xmlStrEqual(disk->name, (const xmlChar *)"disk") && strcmp(own, target) == 0)
            return rf_xml_attribute(source, "file") ?: rf_xml_attribute(source, "dev") ?: rf_strdup("");
    }
    return NULL;
}

bool rf_snapshot_only_drives_changed(virDomainPtr domain, virDomainSnapshotPtr snapshot)
{
    rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshot, 0);
    rf_autofree char *live = virDomainIsActive(domain) == 1 ? virDomainGetXMLDesc(domain, 0) : NULL;
    rf_autoxml xmlDoc *taken = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    rf_autoxml xmlDoc *present = live ? rf_xml_parse("domain", live, NULL) : NULL;
    const xmlNode *disks = taken && present ? rf_xml_child(rf_xml_root(taken), "disks") : NULL;
    bool changed = false;
    for (const xmlNode *disk = disks ? disks->children : NULL; disk; disk = disk->next) {
        rf_autofree char *target = rf_xml_attribute(disk, "name"), *kind = rf_xml_attribute(disk, "snapshot");
        if (!target)
            continue;
        rf_autofree char *then = source_of(rf_xml_child(rf_xml_root(taken), "domain"), target);
        rf_autofree char *now = source_of(rf_xml_root(present), target);
        const bool same = then && now && strcmp(then, now) == 0, drive = kind && strcmp(kind, "no") == 0;
        if (!drive && (!same || !is_included(disks, target)))
            return false;
        changed |= !same;
    }
    return changed;
}

int rf_snapshot_check_unambiguous(virDomainSnapshotPtr snapshot, rf_error **err)
{
    rf_autojson json_t *paths = paths_of(snapshot, true);
    for (size_t i = 0; i < json_array_size(paths); i++)
        if (refuse_ambiguous(json_string_value(json_array_get(paths, i)), virDomainSnapshotGetName(snapshot), true,
                             err) < 0)
            return -1;
    return 0;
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
        rf_autofree char *path = rf_disk_source_image(rf_xml_child(disk, "source"));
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

static int refuse_other_users(virConnectPtr connection, const char *path, rf_error **err)
{
    rf_autofree virDomainPtr *domains = NULL;
    const int count = virConnectListAllDomains(connection, &domains, 0);
    int result = count < 0 ? rf_libvirt_fail(err, "cannot list the virtual machines") : 0;
    for (int i = 0; i < count; i++) {
        rf_autodomain virDomainPtr other = domains[i];
        rf_autofree char *target = NULL;
        if (result == 0 && rf_domain_attached_as(other, path, &target, NULL) > 0)
            result =
                rf_fail(err, RF_FAILED, "the snapshot includes %s, which %s uses now; give that one a copy instead",
                        path, virDomainGetName(other));
    }
    return result;
}

int rf_snapshot_refuse_given_away(virDomainPtr domain, const char *name, rf_error **err)
{
    virDomainSnapshotPtr snapshot = virDomainSnapshotLookupByName(domain, name, 0);
    if (!snapshot)
        return rf_libvirt_fail(err, "cannot read snapshot %s of %s", name, virDomainGetName(domain));
    rf_autojson json_t *paths = paths_of(snapshot, true);
    virDomainSnapshotFree(snapshot);
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        rf_autofree char *target = NULL;
        const int attached = rf_domain_attached_as(domain, path, &target, err);
        if (attached < 0 || (!attached && refuse_other_users(virDomainGetConnect(domain), path, err) < 0))
            return -1;
    }
    return 0;
}

/* From every image that QEMU has open for writing, which includes the UEFI variables. */
static int delete_live(virDomainPtr domain, const char *name, rf_error **err)
{
    rf_autojson json_t *devices = rf_qmp(domain, "query-block", json_object(), err);
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *medium = json_object_get(json_array_get(devices, i), "inserted");
        const json_t *table = json_object_get(json_object_get(medium, "image"), "snapshots");
        if (rf_json_true(medium, "ro") || !count_named(table, name))
            continue;
        json_t *arguments = json_pack("{s:s,s:s}", "device", rf_json_string(medium, "node-name"), "name", name);
        rf_autojson json_t *done = rf_qmp(domain, "blockdev-snapshot-delete-internal-sync", arguments, err);
        if (!done)
            return rf_wrap(err, "cannot remove snapshot %s from %s", name, rf_json_string(medium, "file"));
    }
    return devices ? 0 : -1;
}

static int delete_stored(virDomainPtr domain, const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autorunner rf_runner *patient = rf_runner_patient(runner);
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        if (path && image_has(path, name) > 0 &&
            rf_run_argv(patient, RF_ARGV("qemu-img", "snapshot", "-d", name, path), err) < 0)
            return rf_wrap(err, "cannot remove snapshot %s from %s", name, path);
    }
    return disks ? 0 : -1;
}

int rf_snapshot_delete_remains(virDomainPtr domain, virDomainSnapshotPtr snapshot, rf_error **err)
{
    const char *name = virDomainSnapshotGetName(snapshot);
    const int active = rf_domain_active(domain, err);
    if (active < 0 || (active ? delete_live : delete_stored)(domain, name, err) < 0)
        return -1;
    if (virDomainSnapshotDelete(snapshot, VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY) < 0)
        return rf_libvirt_fail(err, "cannot remove snapshot %s of %s", name, virDomainGetName(domain));
    return 0;
}
