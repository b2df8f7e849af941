/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/download.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/nbd.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/survey.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/restoring.h"
#include "postinstall/restore/mount.h"
#include "postinstall/restore/reader.h"
#include "postinstall/restore/segment_sink.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SEGMENT_FILES "--include=/[0-9][0-9][0-9][0-9][0-9]/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]"
#define OTHER_BACKUP "choose another backup with --at"
#define FAILED_FILE "ignoring error for /"

enum { WATCH_MS = 250, HOLE_SEGMENTS = 256 };

struct download {
    struct rf_backup *backup;
    const struct rf_node_guest *guest;
    const char *snapshot, *stage;
    struct rf_repository_mount mount;
    struct rf_stored stored;
    char *images[RF_GUEST_DISKS_MAX];
    struct rf_child server, restic;
    struct rf_pool_share share;
    rf_nbd *disk;
    size_t next;   /* the first segment that the images lack at the start */
    uint64_t done; /* the bytes before it */
    const struct rf_download *request;
};

static void download_clear(struct download *self)
{
    rf_repository_unmount(&self->mount);
    rf_child_close(&self->restic);
    for (size_t disk = 0; disk < RF_GUEST_DISKS_MAX; disk++)
        free(self->images[disk]);
    rf_nbd_free(self->disk);
    rf_child_close(&self->server);
    rf_pool_release(&self->share);
    rf_stored_clear(&self->stored);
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

/* The mount reports only an I/O error. restic names the cause once it has ended or is asked again. */
static int unreadable(struct download *self, const char *what, rf_error **err)
{
    if (rf_child_wait(&self->mount.child, 0)) {
        rf_restic_explain(self->backup->restic, &self->mount.child, err);
        return rf_wrap(err, "cannot read %s", what);
    }
    rf_autojson json_t *snapshots = rf_restic_snapshots(self->backup->restic, false, err);
    if (!snapshots)
        return rf_wrap(err, "cannot read %s", what);
    if (!self->backup->offsite)
        rf_survey_note_damage(self->backup->model, NULL);
    rf_fail(err, RF_FAILED,
            "cannot read %s: the backup is damaged or incomplete; " OTHER_BACKUP ", and see " RF_DOCS
            "/how-to/backup.md#repair-a-repository",
            what);
    return rf_error_mark(err, RF_ERROR_UNUSABLE);
}

static bool has_lost(const char *directory, const char *name)
{
    rf_autofree char *path = rf_format("%s/%s", directory, name);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    char byte;
    return (fd < 0 || read(fd, &byte, 1) < 0) && errno == EIO;
}

static int open_backup(struct download *self, rf_error **err)
{
    rf_autofree char *directory = rf_repository_path(self->stage, self->snapshot);
    rf_autofree char *from = rf_format("%s/files", directory), *to = rf_format("%s/files", self->stage);
    rf_autofree char *settled = rf_format("%s/state/settled.json", to);
    if (rf_repository_mount(self->backup->restic, self->stage, &self->mount, err) < 0)
        return -1;
    if (has_lost(directory, RF_MANIFEST_NAME))
        return unreadable(self, RF_MANIFEST_NAME, err);
    if (rf_stored_open(RF_STEAL(directory), &self->stored, err) < 0) {
        rf_wrap(err, "cannot open backup %.8s; " OTHER_BACKUP, self->snapshot);
        return rf_error_mark(err, RF_ERROR_UNUSABLE);
    }
    if (check_fit(self->guest, self->stored.manifest, err) < 0)
        return -1;
    return rf_records_copy(from, to, NULL) < 0 || !rf_exists(settled) ? unreadable(self, "the guest's state", err) : 0;
}

static bool is_skipped(const struct download *self, size_t disk)
{
    return json_is_string(json_array_get(self->request->skipped, disk));
}

/* What is not wanted counts as a hole, which restic does not fetch. */
static void name_images(struct download *self)
{
    rf_manifest *manifest = self->stored.manifest;
    const char *directory = self->request->directory;
    for (size_t disk = 0; disk < manifest->disks_count; disk++) {
        rf_autofree char *infix = rf_disk_infix(disk);
        self->images[disk] = directory ? rf_format("%s/%s%s.qcow2", directory, self->guest->asked->name, infix)
                                       : rf_partial_image(self->guest, disk);
        for (size_t i = rf_manifest_first(manifest, disk);
             is_skipped(self, disk) && i < rf_manifest_first(manifest, disk + 1); i++)
            manifest->changed[i] = 0;
    }
}

static int remove_partial(const struct download *self, rf_error **err)
{
    return self->request->directory ? 0 : rf_partial_remove(self->guest, err);
}

static int reserve(struct download *self, rf_error **err)
{
    const rf_manifest *manifest = self->stored.manifest;
    uint64_t bytes[RF_GUEST_DISKS_MAX] = {self->request->spare};
    self->done = rf_manifest_bytes_between(manifest, 0, self->next);
    if (!self->next && remove_partial(self, err) < 0)
        return -1;
    for (size_t i = 0; i < manifest->disks_count; i++) {
        const size_t first = MAX(rf_manifest_first(manifest, i), self->next), end = rf_manifest_first(manifest, i + 1);
        bytes[i] += first < end ? rf_manifest_bytes_between(manifest, first, end) : 0;
    }
    if (rf_pool_need_disks(self->backup->env, self->backup->model, self->images, bytes, manifest->disks_count,
                           &self->share, err) == 0)
        return 0;
    const bool elsewhere = self->backup->model->profile->storage.pools_count && !self->request->directory;
    return elsewhere ? rf_wrap(err, "the backup does not fit (--pool selects another pool)") : -1;
}

/* Runs in the writer's thread. */
static int record(const void *data, size_t next, rf_error **err)
{
    const struct download *self = data;
    return self->request->directory ? 0 : rf_partial_record(self->guest, self->snapshot, next, err);
}

/* The first segment that restic has reported as unreadable; the manifest's `count` if there is none. */
static size_t failed_segment(const struct download *self)
{
    rf_autofree char *log = rf_child_text(self->restic.log);
    const char *line = strstr(log, FAILED_FILE);
    size_t index;
    const bool named = line && sscanf(line, FAILED_FILE "%*u/%zu", &index) == 1;
    return named && index < self->stored.manifest->count ? index : self->stored.manifest->count;
}

/* Unlike the mount, which holds the lock, `restic restore` fetches whole packs and copies their data only once. */
static int run_restic(struct download *self, rf_image_set *images, rf_error **err)
{
    const rf_manifest *manifest = self->stored.manifest;
    rf_autofree char *path = rf_format("%s/segments", self->stage), *source = rf_format("%s:/disk", self->snapshot);
    rf_autofree char *scratch = rf_backup_work_directory(self->backup->model);
    rf_autorestic rf_restic *restic = rf_restic_for_bulk(self->backup->restic);
    rf_autosegmentsink rf_segment_sink *sink =
        rf_segment_sink_mount(path, (struct rf_sink_target){manifest, images, scratch, &self->restic}, err);
    const char *const *arguments =
        RF_ARGV("restore", "--no-lock", "--quiet", "--overwrite=never", SEGMENT_FILES, "--target", path, source);
    if (!sink || rf_restic_start(restic, arguments, NULL, false, &self->restic, err) < 0)
        return -1;
    for (const uint64_t total = rf_manifest_bytes(manifest, 0); !rf_child_wait(&self->restic, WATCH_MS);) {
        if (failed_segment(self) < manifest->count)
            rf_child_kill(&self->restic);
        rf_step_progress(self->backup->env, rf_image_set_bytes(images), total, "bytes");
    }
    return rf_segment_sink_check(sink, err);
}

static int write_segments(struct download *self, rf_error **err)
{
    const rf_manifest *manifest = self->stored.manifest;
    rf_autoimageset rf_image_set *images =
        rf_image_set_new(manifest, self->images, (struct rf_checkpoint){record, self, self->next});
    if (rf_image_set_next(images) == manifest->count)
        return 0;
    if (run_restic(self, images, err) < 0)
        return -1;
    const size_t lost = self->restic.status ? failed_segment(self) : rf_image_set_next(images);
    if (lost == manifest->count)
        return self->restic.status ? rf_restic_explain(self->backup->restic, &self->restic, err) : 0;
    rf_autofree char *range = rf_segment_range(manifest, lost);
    return unreadable(self, range, err);
}

/* An interruption leaks clusters, and so does writing those again that it had committed but not recorded. */
static int check_image(struct download *self, const char *image, rf_error **err)
{
    rf_autorunner rf_runner *patient = rf_runner_patient(self->backup->env->runner);
    if (rf_run_argv(patient, RF_ARGV("qemu-img", "check", "-q", "-f", "qcow2", "-r", "leaks", image), err) == 0)
        return 0;
    remove_partial(self, NULL);
    return -1;
}

static int prepare_image(struct download *self, size_t disk, rf_error **err)
{
    const char *image = self->images[disk];
    if (!self->next)
        return rf_disk_create_empty(self->backup->env->runner, image, self->stored.manifest->disks[disk], err);
    if (check_image(self, image, err) < 0)
        return rf_wrap(err, "the interrupted restore cannot be resumed; the next one starts from the beginning");
    return 0;
}

static int finish_image(struct download *self, const char *image, rf_error **err)
{
    if (check_image(self, image, err) < 0)
        return rf_wrap(err, "the restored image is inconsistent and was removed; check the pool's storage");
    return rf_disk_flush(image, err);
}

static int write_complete(struct download *self, rf_error **err)
{
    const size_t disks = self->stored.manifest->disks_count;
    self->next = self->request->directory ? 0 : rf_partial_next(self->guest, self->snapshot, disks);
    if (reserve(self, err) < 0)
        return -1;
    rf_autofree char *done = rf_size_text(self->done);
    if (self->next)
        rf_step_note(self->backup->env, "resuming after %s", done);
    for (size_t disk = 0; disk < disks; disk++)
        if (!is_skipped(self, disk) && prepare_image(self, disk, err) < 0)
            return -1;
    if (write_segments(self, err) < 0)
        return -1;
    for (size_t disk = 0; disk < disks; disk++)
        if (!is_skipped(self, disk) && finish_image(self, self->images[disk], err) < 0)
            return -1;
    return 0;
}

static int open_image(struct download *self, const char *image, rf_error **err)
{
    rf_autofree char *socket = rf_format("%s/nbd", self->stage);
    if (rf_nbd_serve(socket, RF_ARGV("--format=qcow2", "--cache=unsafe", image), NULL, &self->server, err) < 0)
        return -1;
    self->disk = rf_nbd_connect(socket, "", NULL, err);
    return self->disk ? 0 : -1;
}

static int close_image(struct download *self, const char *image, rf_error **err)
{
    if (rf_nbd_flush(self->disk, err) < 0)
        return -1;
    rf_nbd_free(RF_STEAL(self->disk));
    rf_child_wait(&self->server, -1);
    rf_child_close(&self->server);
    return rf_disk_flush(image, err);
}

/* As zero clusters, which take no space, and which QEMU then need not pull. */
static int mark_holes(struct download *self, size_t disk, rf_error **err)
{
    const rf_manifest *manifest = self->stored.manifest;
    const int64_t *changed = manifest->changed + rf_manifest_first(manifest, disk);
    const size_t whole = manifest->disks[disk] / RF_SEGMENT_BYTES;
    for (size_t start = 0, count; start < whole; start += count ?: 1) {
        for (count = 0; count < HOLE_SEGMENTS && start + count < whole && !changed[start + count];)
            count++;
        if (count && rf_nbd_zero(self->disk, count * RF_SEGMENT_BYTES, start * RF_SEGMENT_BYTES, err) < 0)
            return -1;
    }
    return 0;
}

/* It has the profile's size already, because it cannot grow while it is pulled. */
static int write_overlay(struct download *self, size_t disk, rf_error **err)
{
    rf_runner *runner = self->backup->env->runner;
    rf_autofree char *image = rf_partial_image(self->guest, disk), *socket = rf_restoring_socket(self->snapshot, disk);
    rf_autofree char *url = rf_format(RF_RESTORING_URL "%s", socket);
    const uint64_t saved = self->stored.manifest->disks[disk], wanted = rf_guest_disk_bytes(self->guest, disk);
    if (rf_disk_create_empty(runner, image, saved > wanted ? saved : wanted, err) < 0 ||
        open_image(self, image, err) < 0 || mark_holes(self, disk, err) < 0 || close_image(self, image, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("qemu-img", "rebase", "-u", "-f", "qcow2", "-F", "raw", "-b", url, image), err) < 0)
        return -1;
    return rf_disk_flush(image, err);
}

static int write_live(struct download *self, rf_error **err)
{
    if (reserve(self, err) < 0)
        return -1;
    for (size_t disk = 0; disk < self->stored.manifest->disks_count; disk++)
        if (write_overlay(self, disk, err) < 0)
            return -1;
    rf_autofree char *path = rf_live_manifest_path(self->guest->node, self->snapshot);
    return rf_manifest_save(self->stored.manifest, path, err);
}

int rf_backup_download(struct rf_backup *backup, const struct rf_node_guest *guest, const struct rf_download *request,
                       rf_error **err)
{
    RF_CLEANUP(download_clear)
    struct download self = {backup, guest, request->snapshot, .stage = request->stage, .request = request};
    if (open_backup(&self, err) < 0)
        return -1;
    name_images(&self);
    if ((request->mode == RF_RESTORE_LIVE ? write_live : write_complete)(&self, err) < 0)
        return -1;
    return (int)self.stored.manifest->disks_count;
}
