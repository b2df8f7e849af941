/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/sandbox.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/disk_view.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/transient.h"

#define NAME "_sandbox" /* no guest's name */

struct rf_sandbox {
    struct rf_backup *backup;
    struct rf_lock lock;
    char *stage;
    struct rf_child mount, *servers;
    rf_disk_view **views;
    char **domains;
    size_t servers_count, views_count, domains_count;
};

static int mount_repository(rf_sandbox *sandbox, rf_error **err)
{
    const rf_restic *restic = sandbox->backup->restic;
    rf_autofree char *path = rf_format("%s/repository", sandbox->stage), *ready = rf_format("%s/ids", path);
    if (rf_make_dirs(path, 0700, err) < 0 || rf_restic_start(restic,
                                                             RF_ARGV("mount", rf_restic_read_lock(restic), "--tag",
                                                                     RF_RESTIC_TAG, "--path-template", "ids/%I", path),
                                                             NULL, false, &sandbox->mount, err) < 0)
        return -1;
    if (rf_child_await(&sandbox->mount, ready, NULL) == 0)
        return 0;
    return rf_restic_finish(restic, &sandbox->mount, err) < 0 ? -1 : rf_fail(err, RF_FAILED, "restic mount has ended");
}

rf_sandbox *rf_sandbox_open(struct rf_backup *backup, rf_error **err)
{
    rf_autosandbox rf_sandbox *sandbox = rf_alloc(sizeof(*sandbox));
    sandbox->backup = backup;
    if (rf_backup_lock(backup->model, NAME, true, &sandbox->lock, err) < 0 || rf_backup_socket_directory(NAME, err) < 0)
        return NULL;
    sandbox->stage = rf_backup_stage(backup->model, NAME, err);
    return sandbox->stage && mount_repository(sandbox, err) == 0 ? RF_STEAL(sandbox) : NULL;
}

void rf_sandbox_free(rf_sandbox *sandbox)
{
    if (!sandbox)
        return;
    rf_child_kill(&sandbox->mount); /* first, so that nothing below waits for a hanging repository */
    for (size_t i = 0; i < sandbox->domains_count; i++) {
        rf_domain_kill(sandbox->backup->model->libvirt, sandbox->domains[i], NULL);
        free(sandbox->domains[i]);
    }
    for (size_t i = 0; i < sandbox->servers_count; i++)
        rf_child_close(&sandbox->servers[i]);
    for (size_t i = 0; i < sandbox->views_count; i++)
        rf_disk_view_free(sandbox->views[i]);
    const bool mounted = sandbox->mount.pid;
    rf_child_close(&sandbox->mount);
    if (mounted)
        rf_restic_unlock(sandbox->backup->restic);
    rf_backup_stage_remove(&sandbox->stage);
    rf_lock_release(&sandbox->lock);
    free(sandbox->domains);
    free(sandbox->servers);
    free(sandbox->views);
    free(sandbox);
}

char *rf_sandbox_path(const rf_sandbox *sandbox, const char *snapshot, const char *path)
{
    return rf_format("%s/repository/ids/%s/%s", sandbox->stage, snapshot, path);
}

/* qemu-nbd accepts a single client, so no other VM can connect once this one has. */
int rf_sandbox_image(rf_sandbox *sandbox, xmlNode *disk, const char *const *arguments, rf_error **err)
{
    rf_autofree char *socket = rf_format(RF_BACKUP_SOCKETS "/" NAME "/%zu.sock", sandbox->servers_count);
    rf_autofree char *work = rf_backup_work_directory(sandbox->backup->model);
    struct rf_child *server = rf_array_add(&sandbox->servers, &sandbox->servers_count, sizeof(*server));
    if (rf_nbd_serve(socket, arguments, work, server, err) < 0 || rf_backup_give_to_qemu(socket, err) < 0)
        return -1;
    xmlSetProp(disk, (const xmlChar *)"type", (const xmlChar *)"network");
    rf_xml_add(disk, "driver", "name", "qemu", "type", "raw", "error_policy", "report", NULL);
    rf_xml_add(rf_xml_add(disk, "source", "protocol", "nbd", NULL), "host", "transport", "unix", "socket", socket,
               NULL);
    return 0;
}

int rf_sandbox_disk(rf_sandbox *sandbox, xmlNode *disk, const char *snapshot, size_t index, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s/%zu", sandbox->stage, sandbox->views_count);
    rf_autofree char *image = rf_format("%s/" RF_DISK_VIEW_NAME, directory);
    rf_autofree char *source = rf_sandbox_path(sandbox, snapshot, ".");
    rf_disk_view *view = rf_disk_view_mount(directory, source, index, err);
    if (!view)
        return rf_wrap(err, "cannot open backup %.8s", snapshot);
    *(rf_disk_view **)rf_array_add(&sandbox->views, &sandbox->views_count, sizeof(view)) = view;
    return rf_sandbox_image(sandbox, disk, RF_ARGV("--snapshot", "--format=raw", image), err);
}

rf_manifest *rf_sandbox_manifest(const rf_sandbox *sandbox, const char *snapshot, rf_error **err)
{
    rf_autofree char *path = rf_sandbox_path(sandbox, snapshot, RF_MANIFEST_NAME);
    return rf_manifest_load(path, err);
}

int rf_sandbox_create(rf_sandbox *sandbox, const char *name, const xmlDoc *domain, rf_error **err)
{
    rf_libvirt *libvirt = sandbox->backup->model->libvirt;
    if (rf_domain_kill(libvirt, name, err) < 0 || rf_transient_create(libvirt, domain, err) < 0)
        return -1;
    *(char **)rf_array_add(&sandbox->domains, &sandbox->domains_count, sizeof(char *)) = rf_strdup(name);
    return 0;
}

int rf_sandbox_check(const rf_sandbox *sandbox, rf_error **err)
{
    const rf_node_model *model = sandbox->backup->model;
    struct rf_domain_status status;
    for (size_t i = 0; i < sandbox->views_count; i++)
        if (rf_disk_view_check(sandbox->views[i], err) < 0)
            return -1;
    for (size_t i = 0; i < sandbox->domains_count; i++) {
        if (rf_domain_status(model->libvirt, sandbox->domains[i], &status, err) < 0)
            return -1;
        if (!status.active)
            return rf_fail(err, RF_FAILED, "the VM %s has stopped", sandbox->domains[i]);
    }
    return rf_backup_check_pool(model, err);
}
