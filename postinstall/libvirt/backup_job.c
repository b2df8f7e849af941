/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/backup_job.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/xml.h"

#include <string.h>

enum { BEGIN_SECONDS = 60 };

static char *checkpoint_xml(const struct rf_backup_export *export, const char *bitmap, bool redefine)
{
    rf_autoxml xmlDoc *document = rf_xml_new("domaincheckpoint");
    xmlNode *root = rf_xml_root(document);
    rf_xml_add_text(root, "name", bitmap);
    if (redefine)
        rf_xml_add_text(root, "creationTime", "1");
    xmlNode *disks = rf_xml_add(root, "disks", NULL);
    for (size_t i = 0; i < export->count; i++)
        rf_xml_add(disks, "disk", "name", export->disks[i].target, "checkpoint", "bitmap", "bitmap", bitmap, NULL);
    return rf_xml_text(document);
}

static char *backup_xml(const struct rf_backup_export *export)
{
    rf_autoxml xmlDoc *document = rf_xml_new("domainbackup");
    xmlNode *root = rf_xml_root(document);
    xmlNewProp(root, (const xmlChar *)"mode", (const xmlChar *)"pull");
    if (export->since)
        rf_xml_add_text(root, "incremental", export->since);
    rf_xml_add(root, "server", "transport", "unix", "socket", export->socket, NULL);
    xmlNode *disks = rf_xml_add(root, "disks", NULL);
    for (const struct rf_backup_disk *disk = export->disks; disk < export->disks + export->count; disk++) {
        xmlNode *node = rf_xml_add(disks, "disk", "name", disk->target, "backup", "yes", "type", "file", "exportname",
                                   disk->target, "exportbitmap", export->since ? RF_BACKUP_EXPORT_BITMAP : NULL, NULL);
        rf_xml_add(node, "scratch", "file", disk->scratch, NULL);
    }
    return rf_xml_text(document);
}

/* Leaves the bitmaps in place. */
static void forget_checkpoints(virDomainPtr domain)
{
    virDomainCheckpointPtr *checkpoints = NULL;
    const int count = virDomainListAllCheckpoints(domain, &checkpoints, 0);
    for (int i = 0; i < count; i++) {
        if (rf_starts_with(virDomainCheckpointGetName(checkpoints[i]), RF_BITMAP_PREFIX))
            virDomainCheckpointDelete(checkpoints[i], VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY);
        virDomainCheckpointFree(checkpoints[i]);
    }
    free(checkpoints);
}

static int declare_checkpoint(virDomainPtr domain, const struct rf_backup_export *export)
{
    rf_autofree char *xml = checkpoint_xml(export, export->since, true);
    virDomainCheckpointPtr checkpoint =
        virDomainCheckpointCreateXML(domain, xml, VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE);
    return checkpoint ? virDomainCheckpointFree(checkpoint) : -1;
}

int rf_backup_job_begin(rf_libvirt *libvirt, const char *name, const struct rf_backup_export *export, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree char *backup = backup_xml(export),
                     *checkpoint = export->bitmap ? checkpoint_xml(export, export->bitmap, false) : NULL;
    if (!domain)
        return -1;
    const bool begun = (!export->since || declare_checkpoint(domain, export) == 0) &&
                       virDomainBackupBegin(domain, backup, checkpoint, 0) == 0;
    if (!begun)
        rf_libvirt_fail(err, "cannot export the disk of %s", name);
    forget_checkpoints(domain);
    return begun ? 0 : -1;
}

/* libvirtd goes on with the virDomainBackupBegin of a killed client, and crashes if its checkpoint is deleted
 * meanwhile. Returns whether no job is starting; *ret_xml is the backup that runs, if any. */
static bool await_begin(virDomainPtr domain, char **ret_xml)
{
    for (unsigned waited = 0; waited < BEGIN_SECONDS; waited++, sleep(1)) {
        virDomainJobInfo job;
        if (virDomainIsActive(domain) != 1 || (*ret_xml = virDomainBackupGetXMLDesc(domain, 0)) ||
            (virDomainGetJobInfo(domain, &job) == 0 && job.type == VIR_DOMAIN_JOB_NONE))
            return true;
    }
    return false;
}

int rf_backup_job_end(rf_libvirt *libvirt, const char *name, const char *socket, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autodomain virDomainPtr domain = NULL;
    if (!connection || rf_domain_find(connection, name, &domain, err) < 0)
        return -1;
    if (!domain)
        return 0;
    rf_autofree char *job = NULL;
    if (!await_begin(domain, &job))
        return rf_fail(err, RF_FAILED, "libvirt is busy with a move, snapshot or backup of %s; try again later", name);
    forget_checkpoints(domain);
    if (job && strstr(job, socket) && virDomainAbortJob(domain) < 0)
        return rf_libvirt_fail(err, "cannot end the backup job of %s", name);
    return 0;
}

void rf_backup_job_end_orphan(virDomainPtr domain)
{
    rf_autofree char *job = virDomainIsActive(domain) == 1 ? virDomainBackupGetXMLDesc(domain, 0) : NULL;
    if (job && strstr(job, RF_BACKUP_SOCKETS "/"))
        virDomainAbortJob(domain);
}

json_t *rf_backup_bitmaps(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? rf_bitmaps_list(runner, domain, disk, err) : NULL;
}

int rf_backup_bitmaps_keep(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, const char *keep,
                           rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? rf_bitmaps_remove(runner, domain, disk, RF_BITMAP_BACKUP, keep, err) : -1;
}

int rf_copy_bitmaps_keep(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, const char *keep,
                         rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? rf_bitmaps_remove(runner, domain, disk, RF_BITMAP_COPY, keep, err) : -1;
}

void rf_bitmaps_drop(virDomainPtr domain, const char *disk)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_backup_job_end_orphan(domain);
    rf_bitmaps_remove(runner, domain, disk, RF_BITMAP_BACKUP | RF_BITMAP_COPY, NULL, NULL);
}
