/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/definition.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/record.h"

#include <string.h>

enum { FORMAT = 1 };

struct snapshots {
    virDomainSnapshotPtr *items;
    int count;
};

static void snapshots_free(struct snapshots *snapshots)
{
    for (int i = 0; i < snapshots->count; i++)
        virDomainSnapshotFree(snapshots->items[i]);
    free(snapshots->items);
}

static int snapshots_list(virDomainPtr domain, struct snapshots *ret_snapshots, rf_error **err)
{
    ret_snapshots->count =
        virDomainListAllSnapshots(domain, &ret_snapshots->items, VIR_DOMAIN_SNAPSHOT_LIST_TOPOLOGICAL);
    if (ret_snapshots->count < 0)
        return rf_libvirt_fail(err, "cannot list the snapshots of %s", virDomainGetName(domain));
    return 0;
}

static int read_snapshots(virDomainPtr domain, json_t *list, rf_error **err)
{
    RF_CLEANUP(snapshots_free) struct snapshots snapshots = {0};
    if (snapshots_list(domain, &snapshots, err) < 0)
        return -1;
    for (int i = 0; i < snapshots.count; i++) {
        rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshots.items[i], VIR_DOMAIN_SNAPSHOT_XML_SECURE);
        const int current = xml ? virDomainSnapshotIsCurrent(snapshots.items[i], 0) : -1;
        if (current < 0)
            return rf_libvirt_fail(err, "cannot read a snapshot of %s", virDomainGetName(domain));
        json_array_append_new(list, json_pack("{s:s,s:b}", "xml", xml, "current", current));
    }
    return 0;
}

json_t *rf_definition_read(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autojson json_t *snapshots = json_array();
    if (!domain || read_snapshots(domain, snapshots, err) < 0)
        return NULL;
    rf_autofree char *xml = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
    if (xml)
        return json_pack("{s:i,s:s,s:O}", "format", FORMAT, "domain", xml, "snapshots", snapshots);
    rf_libvirt_fail(err, "cannot read the definition of %s", name);
    return NULL;
}

static int forget_snapshots(virDomainPtr domain, rf_error **err)
{
    RF_CLEANUP(snapshots_free) struct snapshots snapshots = {0};
    if (snapshots_list(domain, &snapshots, err) < 0)
        return -1;
    for (int i = snapshots.count; i-- > 0;)
        if (virDomainSnapshotDelete(snapshots.items[i], VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY) < 0)
            return rf_libvirt_fail(err, "cannot remove the snapshot metadata of %s", virDomainGetName(domain));
    return 0;
}

static int redefine_snapshot(virDomainPtr domain, const json_t *entry, rf_error **err)
{
    const unsigned current = rf_json_true(entry, "current") ? VIR_DOMAIN_SNAPSHOT_CREATE_CURRENT : 0;
    virDomainSnapshotPtr snapshot =
        virDomainSnapshotCreateXML(domain, rf_json_string(entry, "xml"), VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE | current);
    if (!snapshot)
        return rf_libvirt_fail(err, "cannot restore the snapshot metadata of %s", virDomainGetName(domain));
    virDomainSnapshotFree(snapshot);
    return 0;
}

int rf_definition_write(rf_libvirt *libvirt, const json_t *definition, rf_error **err)
{
    if (rf_json_integer(definition, "format", 0) != FORMAT)
        return rf_fail(err, RF_FAILED, "the guest's definition has an unknown format; update Richtfest on this node");
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = virDomainDefineXML(connection, rf_json_string(definition, "domain"));
    if (!domain)
        return rf_libvirt_fail(err, "cannot define the guest");
    if (forget_snapshots(domain, err) < 0)
        return -1;
    const json_t *snapshots = json_object_get(definition, "snapshots");
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (redefine_snapshot(domain, json_array_get(snapshots, i), err) < 0)
            return -1;
    return 0;
}

int rf_definition_forget_snapshots(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? forget_snapshots(domain, err) : -1;
}

int rf_definition_forget(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (!status.defined)
        return 0;
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    if (virDomainUndefineFlags(domain, VIR_DOMAIN_UNDEFINE_MANAGED_SAVE | VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA |
                                           VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA | VIR_DOMAIN_UNDEFINE_KEEP_NVRAM |
                                           VIR_DOMAIN_UNDEFINE_KEEP_TPM) < 0)
        return rf_libvirt_fail(err, "cannot undefine guest %s", name);
    return 0;
}

bool rf_definition_has_uuid(rf_libvirt *libvirt, const char *name, const char *uuid)
{
    char own[VIR_UUID_STRING_BUFLEN];
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    return domain && virDomainGetUUIDString(domain, own) == 0 && strcmp(own, uuid) == 0;
}

struct rf_firmware rf_definition_firmware(const char *root, const json_t *definition)
{
    return rf_firmware_of_xml(root, rf_json_string(definition, "domain"));
}

char *rf_definition_snapshots(const json_t *definition, bool automatic)
{
    char *names = NULL;
    const json_t *snapshots = json_object_get(definition, "snapshots");
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const char *xml = rf_json_string(json_array_get(snapshots, i), "xml");
        rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
        rf_autofree char *name =
            document ? (char *)xmlNodeGetContent(rf_xml_child(rf_xml_root(document), "name")) : NULL;
        if (name && (automatic || !rf_snapshot_is_expendable(name)))
            rf_append(&names, "%s%s", names ? ", " : "", name);
    }
    return names;
}

static struct rf_firmware firmware_in(const char *directory)
{
    return (struct rf_firmware){rf_format("%s/nvram", directory), rf_format("%s/tpm", directory)};
}

/* The definition is written last: a record that has one is complete. */
int rf_definition_save_in(rf_libvirt *libvirt, const char *root, const char *name, const char *directory,
                          rf_error **err)
{
    rf_autojson json_t *definition = rf_definition_read(libvirt, name, err);
    rf_autofirmware struct rf_firmware own = rf_definition_firmware(root, definition), copy = firmware_in(directory);
    rf_autojson json_t *state = definition ? rf_firmware_capture(libvirt, name, &own, err) : NULL;
    const struct rf_firmware dropped = {own.nvram ? NULL : copy.nvram, own.tpm ? NULL : copy.tpm};
    if (!state || rf_make_dirs(directory, 0700, err) < 0 || rf_firmware_write(state, &copy, err) < 0)
        return -1;
    rf_autofree char *path = rf_format("%s/%s", directory, rf_record_file(RF_REC_DEFINITION));
    rf_autojson json_t *recorded = rf_record_load_from(RF_REC_DEFINITION, path, NULL);
    if (!json_equal(recorded, definition) && rf_json_save(path, definition, err) < 0)
        return -1;
    return rf_firmware_remove(&dropped, err);
}

static void adapt(rf_libvirt *libvirt, const char *root, json_t *definition)
{
    rf_autofree char *no_kvm = rf_kvm_problem(root);
    rf_autofree char *xml = rf_platform_adapt(libvirt, rf_json_string(definition, "domain"), !no_kvm);
    if (xml)
        json_object_set_new(definition, "domain", json_string(xml));
}

int rf_definition_restore_from(rf_libvirt *libvirt, const char *root, const char *name, const char *directory,
                               rf_error **err)
{
    struct rf_domain_status status;
    rf_autofree char *path = rf_format("%s/%s", directory, rf_record_file(RF_REC_DEFINITION));
    rf_autojson json_t *definition = rf_record_load_from(RF_REC_DEFINITION, path, err);
    rf_autofirmware struct rf_firmware own = rf_definition_firmware(root, definition), copy = firmware_in(directory);
    if (!definition || rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (!status.active && rf_firmware_copy(&copy, &own, err) < 0)
        return -1;
    adapt(libvirt, root, definition);
    return rf_definition_write(libvirt, definition, err);
}

json_t *rf_definition_stored(const char *root, const char *name)
{
    return rf_record_load(rf_record(root, RF_REC_DEFINITION, name));
}

int rf_definition_save(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err)
{
    rf_autofree char *directory = rf_guest_directory(root, name);
    return rf_definition_save_in(libvirt, root, name, directory, err);
}

int rf_definition_restore(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err)
{
    rf_autofree char *directory = rf_guest_directory(root, name);
    return rf_definition_restore_from(libvirt, root, name, directory, err);
}
