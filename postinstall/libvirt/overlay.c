/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/overlay.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#define REMEDY "see " RF_DOCS "/how-to/snapshots-and-exports.md#external-snapshots"

/* Cockpit takes external snapshots if all disks are files and none asks for internal ones. */
bool rf_overlay_prevent_in(xmlNode *domain)
{
    xmlNode *disk = rf_xml_child(rf_xml_child(domain, "devices"), "disk");
    rf_autofree char *type = disk ? rf_xml_attribute(disk, "type") : NULL;
    rf_autofree char *snapshot = disk ? rf_xml_attribute(disk, "snapshot") : NULL;
    if (!type || strcmp(type, "file") != 0 || snapshot || rf_xml_child(disk, "readonly"))
        return false;
    xmlNewProp(disk, (const xmlChar *)"snapshot", (const xmlChar *)"internal");
    return true;
}

static int refuse_snapshot(virDomainPtr domain, const char *name, rf_error **err)
{
    rf_autofree char *snapshot = NULL;
    if (virDomainSnapshotListNames(domain, &snapshot, 1, VIR_DOMAIN_SNAPSHOT_LIST_EXTERNAL) <= 0)
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "%s has the external snapshot '%s', so its images lack the later writes; delete that snapshot, which "
        "keeps them, and " REMEDY,
        name, snapshot);
}

/* Takes `attached` over. Data disks share the boot disk's bus, also if the guest has left the profile. */
static int refuse_other_files(const rf_node_model *model, const char *name, json_t *attached, rf_error **err)
{
    rf_autojson json_t *disks = attached;
    const char *boot = rf_json_string(json_array_get(disks, 0), "target");
    rf_autodisks struct rf_guest_disks own_disks = rf_node_disks(model, name);
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *used = rf_json_string(json_array_get(disks, i), "path");
        const int index = i ? rf_data_disk_index(boot, rf_json_string(json_array_get(disks, i), "target")) : 0;
        rf_autofree char *image = index < 0 ? NULL : rf_strdup(own_disks.items[(size_t)index].image);
        const bool replica = used && rf_starts_with(used, "/dev/drbd");
        if (image && rf_exists(image) && (!used || (!replica && rf_exists(used) && !rf_same_file(used, image))))
            return rf_fail(err, RF_FAILED, "%s writes to %s instead of its image %s; " REMEDY, name,
                           used ?: "other storage", image);
    }
    return disks ? 0 : -1;
}

static int refuse_renamed(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    virConnectPtr connection = guest ? rf_libvirt_connect(model->libvirt, NULL) : NULL;
    rf_autodomain virDomainPtr domain = connection ? virDomainLookupByUUIDString(connection, guest->uuid) : NULL;
    if (!domain || strcmp(virDomainGetName(domain), name) == 0)
        return 0;
    return rf_fail(err, RF_FAILED, "%s was renamed in libvirt; shut it down and run 'sudo virsh domrename %s %s'", name,
                   virDomainGetName(domain), name);
}

int rf_overlay_refuse(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, NULL);
    if (!domain)
        return refuse_renamed(model, name, err);
    if (!rf_domain_ours(domain) || rf_location_may_hang(model->root, name))
        return 0;
    if (refuse_snapshot(domain, name, err) < 0 ||
        refuse_other_files(model, name, rf_domain_disks(domain, err), err) < 0)
        return -1;
    return refuse_other_files(model, name, rf_domain_disks_in_use(domain, err), err);
}

/* Maps each link in the process's /proc/PID/fd to its target. */
static json_t *open_files(pid_t process)
{
    json_t *files = json_object();
    rf_autofree char *directory = rf_format("/proc/%d/fd", process);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        char target[PATH_MAX] = "";
        if (readlink(entry.path, target, sizeof(target) - 1) > 0)
            json_object_set_new(files, entry.path, json_string_nocheck(target));
    }
    return files;
}

/* The file that the process opened as `image`, if that has lost the name. For a deleted one, the kernel keeps the path
 * and appends a word; a renamed one is known only by its identity. *ret_fd (optional) gets a descriptor of a deleted one. */
static struct rf_image_identity displaced_file(json_t *files, const char *image, int *ret_fd)
{
    const struct rf_image_identity recorded = rf_image_identity_displaced(image);
    rf_autofree char *deleted = rf_format("%s (deleted)", image);
    const char *link;
    json_t *target;
    json_object_foreach(files, link, target)
    {
        const bool was_deleted = strcmp(json_string_value(target), deleted) == 0;
        if (!was_deleted && !*recorded.text)
            continue;
        const struct rf_image_identity opened = rf_image_identity_of(link);
        if (was_deleted ? strcmp(opened.text, rf_image_identity_of(image).text) == 0
                        : strcmp(opened.text, recorded.text) != 0)
            continue;
        if (was_deleted && ret_fd)
            *ret_fd = open(link, O_RDONLY | O_CLOEXEC);
        return opened;
    }
    return (struct rf_image_identity){""};
}

int rf_overlay_open_deleted(const rf_node_model *model, const char *name, size_t index)
{
    const pid_t process = rf_domain_process(name);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    int fd = -1;
    rf_autojson json_t *opened = process ? open_files(process) : NULL;
    if (opened)
        displaced_file(opened, disks.items[index].image, &fd);
    return fd;
}

int rf_overlay_refuse_deleted(const rf_node_model *model, const char *name, rf_error **err)
{
    const pid_t process = rf_location_may_hang(model->root, name) ? 0 : rf_domain_process(name);
    struct rf_image_identity files[RF_GUEST_DISKS_MAX] = {0};
    rf_autofree char *list = NULL;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    rf_autojson json_t *opened = process ? open_files(process) : NULL;
    for (size_t i = 0; opened && i < RF_GUEST_DISKS_MAX; i++) { /* the profile may no longer list it */
        files[i] = displaced_file(opened, disks.items[i].image, NULL);
        if (*files[i].text)
            rf_append(&list, "%s%s", list ? " and " : "", disks.items[i].image);
    }
    if (!list)
        return 0;
    rf_disk_deletion_note(model, name, files);
    return rf_fail(err, RF_FAILED,
                   "%s runs on the deleted or replaced file %s, whose data is lost when it stops; if you renamed that "
                   "file, rename it back; otherwise run 'richtfest backup run %s' now, and see " RF_DOCS
                   "/reference/operations.md#damaged-disks",
                   name, list, name);
}
