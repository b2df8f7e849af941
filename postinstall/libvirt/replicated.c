/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/replicated.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/xml.h"

#include <string.h>

enum { RECORD_MAX = 16 << 20, COMMAND_LINE_MAX = 1 << 20, BUTTON_SECONDS = 10 };

pid_t rf_domain_process(const char *name)
{
    rf_autofree char *file = rf_format("/run/libvirt/qemu/%s.pid", name), *number = rf_read_line(file);
    const pid_t pid = number ? atoi(number) : 0;
    rf_autofree char *path = rf_format("/proc/%d/cmdline", pid), *mark = rf_format("guest=%s,", name), *line = NULL;
    size_t size;
    if (pid <= 0 || rf_read_file(path, COMMAND_LINE_MAX, &line, &size, NULL) < 0)
        return 0;
    return memmem(line, size, mark, strlen(mark)) ? pid : 0;
}

static bool set_source(xmlNode *disk, const char *path)
{
    const bool block = strncmp(path, "/dev/", strlen("/dev/")) == 0;
    xmlNode *source = rf_xml_child(disk, "source");
    rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
    rf_autofree char *current = rf_xml_attribute(source, block ? "dev" : "file");
    if (!source || !target || (strcmp(target, "vda") != 0 && strcmp(target, "sda") != 0) ||
        (current && strcmp(current, path) == 0))
        return false;
    xmlSetProp(disk, (const xmlChar *)"type", (const xmlChar *)(block ? "block" : "file"));
    xmlUnsetProp(source, (const xmlChar *)(block ? "file" : "dev"));
    xmlSetProp(source, (const xmlChar *)(block ? "dev" : "file"), (const xmlChar *)path);
    return true;
}

/* A snapshot holds up to two copies of the domain. */
static bool set_sources(xmlNode *node, const char *path)
{
    bool changed = xmlStrEqual(node->name, (const xmlChar *)"disk") && set_source(node, path);
    for (xmlNode *child = xmlFirstElementChild(node); child; child = xmlNextElementSibling(child))
        changed |= set_sources(child, path);
    return changed;
}

static bool set_in(json_t *object, const char *key, const char *path)
{
    rf_autoxml xmlDoc *document = rf_xml_parse("definition", rf_json_string(object, key), NULL);
    if (!document || !set_sources(rf_xml_root(document), path))
        return false;
    rf_autofree char *text = rf_xml_text(document);
    json_object_set_new(object, key, json_string(text));
    return true;
}

bool rf_definition_set_disk(json_t *definition, const char *path)
{
    const json_t *snapshots = json_object_get(definition, "snapshots");
    bool changed = set_in(definition, "domain", path);
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        changed |= set_in(json_array_get(snapshots, i), "xml", path);
    return changed;
}

/* Rewriting replaces the snapshot metadata, so the only other copy stays in a journal until that has succeeded. */
int rf_domain_set_disk(rf_libvirt *libvirt, const char *name, const char *path, rf_error **err)
{
    rf_autofree char *journal = rf_format(RF_STATE_GUESTS "/%s/definition.local", name);
    const bool interrupted = rf_exists(journal);
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    if (virDomainSetAutostart(domain, 0) < 0)
        return rf_libvirt_fail(err, "cannot disable autostart of guest %s", name);
    rf_autojson json_t *definition =
        interrupted ? rf_json_load(journal, RECORD_MAX, err) : rf_definition_read(libvirt, name, err);
    if (!definition)
        return -1;
    if (!rf_definition_set_disk(definition, path) && !interrupted)
        return 0;
    rf_autofree char *text = rf_json_text(definition);
    if (rf_write_file(journal, text, strlen(text), 0600, err) < 0 || rf_definition_write(libvirt, definition, err) < 0)
        return -1;
    return rf_remove_file(journal, err);
}

static bool same_content(const char *left, const char *right)
{
    char first[RF_SHA256_HEX], second[RF_SHA256_HEX];
    return rf_sha256_file(left, first, NULL, NULL, NULL) == 0 && rf_sha256_file(right, second, NULL, NULL, NULL) == 0 &&
           strcmp(first, second) == 0;
}

int rf_definition_refresh(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err)
{
    rf_autojson json_t *definition = rf_definition_read(libvirt, name, err);
    if (!definition)
        return -1;
    rf_autofree char *path = rf_format("%s" RF_STATE_GUESTS "/%s/definition.json", root, name);
    rf_autofree char *copy = rf_format("%s" RF_STATE_GUESTS "/%s/nvram", root, name);
    rf_autofree char *nvram = rf_definition_nvram(definition);
    rf_autojson json_t *recorded = rf_json_load(path, RECORD_MAX, NULL);
    if (json_equal(recorded, definition) && (!nvram || same_content(nvram, copy)))
        return 0;
    return rf_definition_save(libvirt, root, name, err);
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

int rf_domain_disk_usage(rf_libvirt *libvirt, const char *name, const char *path, struct rf_disk_usage *ret_usage,
                         rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    virDomainBlockInfo disk;
    virDomainDiskError error = {0};
    if (!domain)
        return -1;
    if (virDomainGetBlockInfo(domain, path, &disk, 0) < 0)
        return rf_libvirt_fail(err, "cannot query the disk of guest %s", name);
    const bool full = virDomainGetDiskErrors(domain, &error, 1, 0) > 0 && error.error == VIR_DOMAIN_DISK_ERROR_NO_SPACE;
    free(error.disk);
    /* libvirt reports the size of the device until QEMU has written to it. */
    const uint64_t written = disk.allocation < disk.physical ? disk.allocation : 0;
    *ret_usage = (struct rf_disk_usage){.capacity = disk.capacity,
                                        .memory = virDomainGetMaxMemory(domain) * RF_KIB,
                                        .allocated = full ? disk.physical : written,
                                        .full = full};
    return 0;
}
