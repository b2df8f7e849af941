/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/download.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/job.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/backup/tar.h"
#include "postinstall/model/pool_room.h"

#include <inttypes.h>
#include <string.h>

enum { CLUSTER = 64 << 10, FILE_MAX = 128 << 20, EXIT_MS = 2000 };

/* restic dumps a snapshot in the order of its names: the manifest, the segments, the other files. */
struct download {
    struct rf_backup *backup;
    const struct rf_node_guest *guest;
    const char *stage;
    struct rf_child restic, server;
    struct rf_tar tar;
    rf_manifest *manifest;
    struct rf_pool_share share;
    rf_nbd *disk;
    char *segment;
    uint64_t done; /* bytes */
};

static void download_clear(struct download *self)
{
    const bool killed = self->restic.pid && (!self->restic.ended || self->restic.status);
    rf_child_close(&self->restic);
    if (killed)
        rf_restic_unlock(self->backup->restic);
    rf_nbd_free(self->disk);
    rf_child_close(&self->server);
    rf_pool_release(&self->share);
    rf_manifest_free(self->manifest);
    free(self->segment);
}

static int unpack_file(struct download *self, rf_error **err)
{
    if (self->tar.size > FILE_MAX)
        return rf_fail(err, RF_FAILED, "%s in the backup is too large", self->tar.name);
    rf_autofree char *path = rf_format("%s/%s", self->stage, self->tar.name), *directory = rf_strdup(path);
    rf_autofree char *bytes = rf_alloc(self->tar.size + 1);
    *strrchr(directory, '/') = '\0';
    if (rf_tar_read(&self->tar, bytes, self->tar.size, err) < 0 || rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return rf_write_file(path, bytes, self->tar.size, 0600, err);
}

static int expect(struct download *self, const char *name, rf_error **err)
{
    const int found = rf_tar_next(&self->tar, err);
    if (found < 0)
        return -1;
    if (!found || strcmp(self->tar.name, name) != 0)
        return rf_fail(err, RF_FAILED, "the backup is incomplete: it lacks %s; choose another one with --at", name);
    return 0;
}

int rf_backup_check_disks(const struct rf_node_guest *guest, const rf_manifest *manifest, rf_error **err)
{
    if (manifest->disks_count <= rf_guest_disk_count(guest))
        return 0;
    rf_autofree char *entries = NULL;
    for (size_t i = 1; i < manifest->disks_count; i++)
        rf_append(&entries, "%s{size: %" PRIu64 " MiB}", entries ? ", " : "", manifest->disks[i] >> 20);
    return rf_fail(err, RF_FAILED, "the backup has %zu disks; set `data_disks: [%s]` for %s in the profile",
                   manifest->disks_count, entries, guest->asked->name);
}

/* The guest's own system is configured for its address. */
static int check_fit(const struct rf_node_guest *guest, const rf_manifest *manifest, rf_error **err)
{
    const char *recipe = rf_json_string(manifest->about, "recipe"),
               *address = rf_json_string(manifest->about, "address");
    if (recipe && strcmp(recipe, guest->recipe->name) != 0)
        return rf_fail(err, RF_FAILED, "the backup is of recipe %s; set `recipe: %s` for %s in the profile", recipe,
                       recipe, guest->asked->name);
    if (address && strcmp(address, guest->address) != 0)
        return rf_fail(
            err, RF_FAILED,
            "the backup uses the address %s, but %s has %s; delete the guest and set `address: %s` for it in "
            "the profile",
            address, guest->asked->name, guest->address, address);
    return rf_backup_check_disks(guest, manifest, err);
}

static int read_manifest(struct download *self, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/" RF_MANIFEST_NAME, self->stage);
    if (expect(self, RF_MANIFEST_NAME, err) < 0 || unpack_file(self, err) < 0)
        return -1;
    self->manifest = rf_manifest_load(path, err);
    return self->manifest ? check_fit(self->guest, self->manifest, err) : -1;
}

static int reserve(struct download *self, rf_error **err)
{
    rf_autofree char *image = rf_job_partial_image(self->guest, 0);
    if (rf_job_remove_partial_images(self->guest, err) < 0)
        return -1;
    return rf_pool_need(self->backup->env, self->backup->model, image, rf_manifest_bytes(self->manifest, 0),
                        &self->share, err);
}

static int create_image(struct download *self, size_t disk, const char *image, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64, self->manifest->disks[disk]);
    rf_autofree char *socket = rf_format("%s/nbd", self->stage);
    if (rf_run_argv(self->backup->env->runner, RF_ARGV("qemu-img", "create", "-q", "-f", "qcow2", image, size), err) <
            0 ||
        rf_nbd_serve(socket, RF_ARGV("--format=qcow2", "--cache=none", image), NULL, &self->server, err) < 0)
        return -1;
    self->disk = rf_nbd_connect(socket, "", NULL, err);
    return self->disk ? 0 : -1;
}

static bool is_zero(const char *bytes, size_t size)
{
    return !bytes[0] && memcmp(bytes, bytes + 1, size - 1) == 0;
}

/* Clusters of zeroes stay unallocated. */
static int write_segment(struct download *self, uint64_t offset, size_t length, rf_error **err)
{
    for (size_t start = 0, end = 0; start < length; start = end += CLUSTER) {
        while (end < length && !is_zero(self->segment + end, length - end < CLUSTER ? length - end : CLUSTER))
            end += CLUSTER;
        const size_t size = (end < length ? end : length) - start;
        if (size && rf_nbd_write(self->disk, self->segment + start, size, offset + start, err) < 0)
            return -1;
    }
    return 0;
}

static int write_disk(struct download *self, size_t disk, rf_error **err)
{
    const uint64_t total = rf_manifest_bytes(self->manifest, 0);
    const size_t first = rf_manifest_first(self->manifest, disk), end = rf_manifest_first(self->manifest, disk + 1);
    for (size_t i = first; i < end; i++) {
        if (!self->manifest->changed[i])
            continue;
        rf_autofree char *name = rf_segment_path(i);
        const size_t length = rf_manifest_length(self->manifest, i);
        if (expect(self, name, err) < 0)
            return -1;
        if (self->tar.size != length)
            return rf_fail(err, RF_FAILED, "%s in the backup has the wrong size; choose another backup with --at",
                           name);
        if (rf_tar_read(&self->tar, self->segment, length, err) < 0 ||
            write_segment(self, (i - first) * RF_SEGMENT_BYTES, length, err) < 0)
            return -1;
        rf_step_progress(self->backup->env, self->done += length, total, "bytes");
    }
    return rf_nbd_flush(self->disk, err);
}

static int write_disks(struct download *self, rf_error **err)
{
    for (size_t disk = 0; disk < self->manifest->disks_count; disk++) {
        rf_autofree char *image = rf_job_partial_image(self->guest, disk);
        if (create_image(self, disk, image, err) < 0 || write_disk(self, disk, err) < 0)
            return -1;
        rf_nbd_free(RF_STEAL(self->disk));
        rf_child_wait(&self->server, -1);
        rf_child_close(&self->server);
        if (rf_disk_flush(image, err) < 0)
            return -1;
    }
    return 0;
}

static int unpack(struct download *self, rf_error **err)
{
    rf_autofree char *settled = rf_format("%s/files/state/settled.json", self->stage);
    int found;
    if (read_manifest(self, err) < 0 || reserve(self, err) < 0 || write_disks(self, err) < 0)
        return -1;
    while ((found = rf_tar_next(&self->tar, err)) > 0)
        if (strncmp(self->tar.name, "files/", strlen("files/")) == 0 && unpack_file(self, err) < 0)
            return -1;
    if (found == 0 && !rf_exists(settled))
        return rf_fail(err, RF_FAILED,
                       "the backup is incomplete: it lacks the guest's state; choose another one with --at");
    return found;
}

int rf_backup_download(struct rf_backup *backup, const struct rf_node_guest *guest, const char *snapshot,
                       const char *stage, rf_error **err)
{
    RF_CLEANUP(download_clear)
    struct download self = {backup, guest, stage, .segment = rf_alloc(RF_SEGMENT_BYTES)};
    rf_autoerror rf_error *why = NULL;
    if (rf_restic_start(backup->restic, RF_ARGV("dump", rf_restic_read_lock(backup->restic), snapshot, "/"), NULL, true,
                        &self.restic, err) < 0)
        return -1;
    self.tar.fd = self.restic.out;
    if (unpack(&self, &why) < 0) {
        /* If restic gave up, it knows the cause. */
        if (rf_child_wait(&self.restic, EXIT_MS) && rf_restic_finish(backup->restic, &self.restic, err) < 0)
            return -1;
        rf_autofree char *text = rf_error_text(why);
        return rf_fail(err, RF_FAILED, "%s", text);
    }
    return rf_restic_finish(backup->restic, &self.restic, err) < 0 ? -1 : (int)self.manifest->disks_count;
}
