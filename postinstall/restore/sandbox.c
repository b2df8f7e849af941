/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/sandbox.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/transient.h"
#include "postinstall/restore/disk_view.h"
#include "postinstall/restore/mount.h"

#define NAME "_sandbox" /* no guest's name */

struct view {
    struct rf_stored stored;
    rf_disk_view *disk;
};

struct rf_sandbox {
    struct rf_backup *backup;
    struct rf_lock lock;
    char *stage;
    struct rf_repository_mount mount;
    rf_reader *reader;
    struct rf_child *servers;
    struct view **views;
    char **domains;
    size_t servers_count, views_count, domains_count;
};

rf_sandbox *rf_sandbox_open(struct rf_backup *backup, rf_error **err)
{
    rf_autosandbox rf_sandbox *sandbox = rf_alloc(sizeof(*sandbox));
    sandbox->backup = backup;
    if (rf_backup_lock(backup->model, NAME, true, &sandbox->lock, err) < 0 || rf_backup_socket_directory(NAME, err) < 0)
        return NULL;
    sandbox->stage = rf_backup_stage(backup->model, NAME, err);
    if (!sandbox->stage || rf_repository_mount(backup->restic, sandbox->stage, &sandbox->mount, err) < 0)
        return NULL;
    sandbox->reader = rf_reader_new();
    return RF_STEAL(sandbox);
}

void rf_sandbox_free(rf_sandbox *sandbox)
{
    if (!sandbox)
        return;
    rf_repository_unmount(&sandbox->mount); /* first, so that nothing below waits for a hanging repository */
    for (size_t i = 0; i < sandbox->domains_count; i++) {
        rf_domain_kill(sandbox->backup->model->libvirt, sandbox->domains[i], NULL);
        free(sandbox->domains[i]);
    }
    for (size_t i = 0; i < sandbox->servers_count; i++)
        rf_child_close(&sandbox->servers[i]);
    for (size_t i = 0; i < sandbox->views_count; i++) {
        rf_disk_view_free(sandbox->views[i]->disk);
        rf_stored_clear(&sandbox->views[i]->stored);
        free(sandbox->views[i]);
    }
    rf_reader_free(sandbox->reader);
    rf_backup_stage_remove(&sandbox->stage);
    rf_lock_release(&sandbox->lock);
    free(sandbox->domains);
    free(sandbox->servers);
    free(sandbox->views);
    free(sandbox);
}

char *rf_sandbox_path(const rf_sandbox *sandbox, const char *snapshot, const char *path)
{
    rf_autofree char *directory = rf_repository_path(sandbox->stage, snapshot);
    return rf_format("%s/%s", directory, path);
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
    struct view *view = rf_alloc(sizeof(*view));
    *(struct view **)rf_array_add(&sandbox->views, &sandbox->views_count, sizeof(view)) = view;
    const struct rf_disk_source source = {sandbox->reader, &view->stored, .disk = index};
    if (rf_stored_open(rf_repository_path(sandbox->stage, snapshot), &view->stored, err) < 0 ||
        !(view->disk = rf_disk_view_mount(directory, source, err)))
        return rf_wrap(err, "cannot open backup %.8s", snapshot);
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

static int check_view(const struct view *view, rf_error **err)
{
    size_t index;
    if (!rf_disk_view_failed(view->disk, &index))
        return 0;
    rf_autofree char *range = rf_segment_range(view->stored.manifest, index);
    return rf_fail(err, RF_FAILED,
                   "cannot read %s: the repository is damaged or unreachable; check it with 'richtfest backup check'",
                   range);
}

int rf_sandbox_check(const rf_sandbox *sandbox, rf_error **err)
{
    const rf_node_model *model = sandbox->backup->model;
    struct rf_domain_status status;
    for (size_t i = 0; i < sandbox->views_count; i++)
        if (check_view(sandbox->views[i], err) < 0)
            return -1;
    for (size_t i = 0; i < sandbox->domains_count; i++) {
        if (rf_domain_status(model->libvirt, sandbox->domains[i], &status, err) < 0)
            return -1;
        if (!status.active)
            return rf_fail(err, RF_FAILED, "the VM %s has stopped", sandbox->domains[i]);
    }
    return rf_backup_check_pool(model, err);
}
