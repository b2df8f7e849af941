/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/storage/attached.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/storage/pool.h"

#include <fcntl.h>
#include <string.h>

static char *volume_path(virConnectPtr connection, const xmlNode *source)
{
    rf_autofree char *pool_name = rf_xml_attribute(source, "pool"), *name = rf_xml_attribute(source, "volume");
    rf_autopool virStoragePoolPtr pool =
        connection && pool_name && name ? virStoragePoolLookupByName(connection, pool_name) : NULL;
    virStorageVolPtr volume = pool ? virStorageVolLookupByName(pool, name) : NULL;
    char *path = volume ? virStorageVolGetPath(volume) : NULL;
    if (volume)
        virStorageVolFree(volume);
    return path;
}

/* `used` is a set of paths. */
static void add_sources(json_t *used, virConnectPtr connection, xmlNode *parent)
{
    for (xmlNode *node = xmlFirstElementChild(parent); node; node = xmlNextElementSibling(node)) {
        add_sources(used, connection, node);
        if (!xmlStrEqual(node->name, (const xmlChar *)"source") ||
            xmlStrEqual(parent->name, (const xmlChar *)"interface"))
            continue;
        rf_autofree char *path =
            rf_xml_attribute(node, "file") ?: rf_xml_attribute(node, "dev") ?: volume_path(connection, node);
        if (path)
            json_object_set_new(used, path, json_true());
    }
}

static void add_document(json_t *used, virConnectPtr connection, const char *text)
{
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    if (document)
        add_sources(used, connection, rf_xml_root(document));
}

static void add_definition(json_t *used, virConnectPtr connection, const json_t *definition)
{
    const json_t *snapshots = json_object_get(definition, "snapshots");
    add_document(used, connection, rf_json_string(definition, "domain"));
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        add_document(used, connection, rf_json_string(json_array_get(snapshots, i), "xml"));
}

static int add_domain(json_t *used, rf_libvirt *libvirt, virDomainPtr domain, rf_error **err)
{
    rf_autofree char *live = virDomainGetXMLDesc(domain, 0);
    if (!live)
        return rf_libvirt_fail(err, "cannot read the definition of %s", virDomainGetName(domain));
    rf_autojson json_t *definition = rf_definition_read(libvirt, virDomainGetName(domain), err);
    add_document(used, virDomainGetConnect(domain), live);
    add_definition(used, virDomainGetConnect(domain), definition);
    return definition ? 0 : -1;
}

static json_t *list_drives(rf_libvirt *libvirt, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autofree virDomainPtr *domains = NULL;
    rf_autojson json_t *used = json_object();
    const int count = connection ? virConnectListAllDomains(connection, &domains, 0) : -1;
    bool complete = count >= 0;
    if (connection && !complete)
        rf_libvirt_fail(err, "cannot list the virtual machines");
    for (int i = 0; i < count; i++) {
        complete = complete && add_domain(used, libvirt, domains[i], err) == 0;
        virDomainFree(domains[i]);
    }
    return complete ? RF_STEAL(used) : NULL;
}

static void remove_image(json_t *paths, const char *image)
{
    for (size_t i = json_array_size(paths); image && i--;) {
        const char *path = json_string_value(json_array_get(paths, i));
        if (strcmp(path, image) == 0 || rf_same_file(path, image))
            json_array_remove(paths, i);
    }
}

/* The definition of a domain that is off need not name the backing files. */
static int remove_chain(json_t *paths, const char *drive, rf_error **err)
{
    rf_autofree char *pool = rf_pool_of_path(drive);
    rf_autojson json_t *record = rf_pool_at(drive);
    if (record && rf_pool_require("", pool, err) < 0)
        return rf_wrap(err, "cannot tell which backing files %s needs", drive);
    rf_autofree char *text = rf_pool_ask(
        RF_ARGV("qemu-img", "info", "--force-share", "--backing-chain", "--output=json", "--", drive), NULL, NULL);
    rf_autojson json_t *chain = json_loads(text ?: "", 0, NULL);
    remove_image(paths, drive);
    for (size_t i = 0; i < json_array_size(chain); i++) {
        const json_t *image = json_array_get(chain, i), *format = json_object_get(image, "format-specific");
        remove_image(paths, rf_json_string(image, "filename"));
        remove_image(paths, rf_json_string(json_object_get(format, "data"), "data-file"));
    }
    rf_autofree char *top =
        text ? NULL : rf_pool_ask(RF_ARGV("qemu-img", "info", "--force-share", "--", drive), NULL, NULL);
    return top ? rf_fail(err, RF_FAILED, "cannot read all backing files of %s; repair or detach that drive", drive) : 0;
}

static int remove_chains(json_t *paths, json_t *drives, rf_error **err)
{
    int result = 0;
    for (void *at = json_object_iter(drives); at && json_array_size(paths); at = json_object_iter_next(drives, at))
        result |= remove_chain(paths, json_object_iter_key(at), result ? NULL : err);
    return result;
}

static bool is_locked(const char *path)
{
    struct flock lock = {.l_type = F_WRLCK};
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

int rf_images_remove_attached(rf_libvirt *libvirt, json_t *paths, rf_error **err)
{
    rf_autojson json_t *drives = json_array_size(paths) ? list_drives(libvirt, err) : json_object();
    const int result = remove_chains(paths, drives, err);
    for (size_t i = json_array_size(paths); i--;)
        if (is_locked(json_string_value(json_array_get(paths, i))))
            json_array_remove(paths, i);
    return drives ? result : -1;
}

void rf_images_remove_defined(const json_t *definition, json_t *paths)
{
    rf_autojson json_t *drives = json_object();
    add_definition(drives, NULL, definition);
    remove_chains(paths, drives, NULL);
}
