/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/storage/relocate.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/location.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <unistd.h>

enum { POLL_MICROSECONDS = 50000, END_SECONDS = 600 };

struct destination {
    const char *name;
    const json_t *pools, *volumes;
};

/* -1 unless `path` is an image of the guest. */
static int index_of(const char *path, const char *name)
{
    rf_autofree char *pool = rf_pool_of_path(path);
    for (int i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *image = rf_pool_image("", pool, name, (size_t)i);
        if (strcmp(image, path) == 0)
            return i;
    }
    return -1;
}

static bool relocate_source(xmlNode *source, const struct destination *to)
{
    rf_autofree char *path = rf_disk_source_image(source), *device = rf_xml_attribute(source, "dev");
    const int index = path ? index_of(path, to->name) : -1;
    if (index < 0)
        return false;
    const char *pool = json_string_value(json_array_get(to->pools, (size_t)index)) ?: RF_MAIN_POOL;
    rf_autofree char *image = rf_pool_image("", pool, to->name, (size_t)index);
    const bool block =
        to->volumes ? json_is_true(json_array_get(to->volumes, (size_t)index)) : rf_image_on_volume(image);
    rf_disk_source_set(source, image, block);
    return strcmp(image, path) != 0 || block != (device != NULL);
}

static bool relocate_below(xmlNode *node, const struct destination *to)
{
    bool changed = xmlStrEqual(node->name, (const xmlChar *)"source") && relocate_source(node, to);
    for (xmlNode *child = xmlFirstElementChild(node); child; child = xmlNextElementSibling(child))
        changed |= relocate_below(child, to);
    return changed;
}

static bool relocate_in(json_t *object, const char *key, const struct destination *to)
{
    const char *xml = rf_json_string(object, key);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("definition", xml, NULL) : NULL;
    if (!document || !relocate_below(rf_xml_root(document), to))
        return false;
    rf_autofree char *text = rf_xml_text(document);
    json_object_set_new(object, key, json_string(text));
    return true;
}

bool rf_definition_relocate(json_t *definition, const char *name, const json_t *pools, const json_t *volumes)
{
    const struct destination to = {name, pools, volumes};
    const json_t *snapshots = json_object_get(definition, "snapshots");
    bool changed = relocate_in(definition, "domain", &to);
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        changed |= relocate_in(json_array_get(snapshots, i), "xml", &to);
    return changed;
}

char *rf_domain_relocated_xml(rf_libvirt *libvirt, const char *name, const json_t *pools, const json_t *volumes,
                              rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree char *xml =
        domain ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_MIGRATABLE | VIR_DOMAIN_XML_SECURE) : NULL;
    rf_autojson json_t *definition = json_pack("{s:s*}", "domain", xml);
    if (domain && !xml)
        rf_libvirt_fail(err, "cannot read the definition of %s", name);
    rf_definition_relocate(definition, name, pools, volumes);
    return rf_strdup(rf_json_string(definition, "domain"));
}

/* libvirt pivots only after it has seen QEMU's event, which it shows in the domain's XML. */
static bool is_ready(virDomainPtr domain)
{
    rf_autofree char *xml = virDomainGetXMLDesc(domain, 0);
    return xml && strstr(xml, "job='copy' ready='yes'");
}

int rf_mirror_run(struct rf_step_env *env, const struct rf_mirror *mirror, rf_error **err)
{
    const unsigned flags = VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB | VIR_DOMAIN_BLOCK_COPY_SYNCHRONOUS_WRITES;
    virTypedParameter limit = {VIR_DOMAIN_BLOCK_COPY_BANDWIDTH, VIR_TYPED_PARAM_ULLONG, {.ul = mirror->bandwidth}};
    rf_autodomain virDomainPtr domain = rf_domain_require(mirror->libvirt, mirror->name, err);
    rf_autoxml xmlDoc *disk = rf_xml_new("disk");
    rf_xml_add(rf_xml_root(disk), "driver", "type", "qcow2", NULL);
    rf_disk_source_set(rf_xml_add(rf_xml_root(disk), "source", NULL), mirror->to, rf_image_on_volume(mirror->to));
    rf_autofree char *xml = rf_xml_text(disk);
    if (!domain)
        return -1;
    rf_backup_job_end_orphan(domain);
    if (virDomainBlockCopy(domain, mirror->from, xml, &limit, 1, flags) < 0)
        return rf_libvirt_fail(err, "cannot copy %s", mirror->from);
    for (virDomainBlockJobInfo job;; usleep(POLL_MICROSECONDS)) {
        if (virDomainGetBlockJobInfo(domain, mirror->from, &job, 0) <= 0)
            return rf_fail(err, RF_FAILED,
                           "the copy of %s has ended early: the guest has stopped, or a pool is full or has failed",
                           mirror->from);
        if (mirror->cancelled && mirror->cancelled())
            return rf_fail(err, RF_FAILED, "cancelled");
        rf_step_progress(env, job.cur, job.end, "bytes");
        if (job.cur == job.end && is_ready(domain))
            return 0;
    }
}

int rf_mirror_pivot(const struct rf_mirror *mirror, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(mirror->libvirt, mirror->name, err);
    if (!domain)
        return -1;
    if (virDomainSuspend(domain) < 0 ||
        virDomainBlockJobAbort(domain, mirror->from, VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT) < 0)
        return rf_libvirt_fail(err, "cannot switch %s to %s", mirror->name, mirror->to);
    return 0;
}

static int uses(virDomainPtr domain, const char *path, rf_error **err)
{
    rf_autojson json_t *disks = rf_domain_disks_in_use(domain, err);
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (rf_json_is(json_array_get(disks, i), "path", path))
            return 1;
    return disks ? 0 : -1;
}

/* A pivot that a killed process has begun cannot be aborted, only awaited. */
int rf_mirror_end(const struct rf_mirror *mirror, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(mirror->libvirt, mirror->name, err);
    if (!domain)
        return -1;
    for (const double deadline = rf_now() + END_SECONDS; rf_now() < deadline; usleep(POLL_MICROSECONDS)) {
        rf_autofree char *xml = virDomainGetXMLDesc(domain, 0);
        if (!xml)
            return rf_libvirt_fail(err, "cannot read the definition of %s", mirror->name);
        if (!strstr(xml, "<mirror "))
            return uses(domain, mirror->to, err);
        virDomainBlockJobAbort(domain, mirror->from, 0);
    }
    return rf_fail(err, RF_FAILED, "libvirt has not ended the copy of %s; see 'virsh blockjob'", mirror->from);
}

int rf_domain_drop_snapshots(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree virDomainSnapshotPtr *snapshots = NULL;
    const int count = domain ? virDomainListAllSnapshots(domain, &snapshots, 0) : -1;
    int result = 0;
    if (count < 0)
        return domain ? rf_libvirt_fail(err, "cannot list the snapshots of %s", name) : -1;
    for (int i = 0; i < count; i++) {
        result = result ?: rf_snapshot_delete_remains(domain, snapshots[i], err);
        virDomainSnapshotFree(snapshots[i]);
    }
    return result;
}

int rf_domain_set_autostart(rf_libvirt *libvirt, const char *name, bool autostart, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    return virDomainSetAutostart(domain, autostart) < 0 ? rf_libvirt_fail(err, "cannot set the autostart of %s", name)
                                                        : 0;
}
