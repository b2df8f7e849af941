/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/pull.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "postinstall/backup/live.h"
#include "postinstall/health/health.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/storage/pull_job.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/restoring.h"
#include "postinstall/restore/live_export.h"

#include <string.h>

enum {
    BOOT_SECONDS = 900,     /* a guest that is not healthy by then must not hold up the others */
    BOOT_SPEED = 256 << 10, /* bytes per second, while a guest boots */
    FLUSH_SECONDS = 30,
    RATE_SECONDS = 10,
    LOST_SECONDS = 30, /* between attempts that will probably fail again */
    RANGES_NAMED = 5,
};

struct disk {
    uint64_t offset; /* up to which it has been pulled */
    bool busy;
    double last_busy;
};

struct restore {
    char *name;
    struct rf_live_export export;
    struct disk disks[RF_GUEST_DISKS_MAX];
    double since, resumed;
    bool has_run;
    json_t *status; /* of this round */
    struct restore *next;
};

struct rf_pull {
    struct rf_live_source source;
    struct restore *restores;
    double flushed, sampled, rate;
    uint64_t fetched; /* at `sampled` */
};

rf_pull *rf_pull_new(struct rf_backup *backup, rf_error **err)
{
    rf_autopull rf_pull *pull = rf_alloc(sizeof(*pull));
    pull->source = (struct rf_live_source){backup, .stage = rf_backup_stage(backup->model, "_live", err)};
    pull->sampled = pull->flushed = rf_now();
    return pull->source.stage ? RF_STEAL(pull) : NULL;
}

static void drop(struct restore **link)
{
    rf_autofree struct restore *restore = *link;
    *link = restore->next;
    rf_live_export_close(&restore->export);
    json_decref(restore->status);
    free(restore->name);
}

void rf_pull_free(rf_pull *pull)
{
    if (!pull)
        return;
    while (pull->restores)
        drop(&pull->restores);
    rf_live_source_close(&pull->source);
    free(pull);
}

/* `apply` brings back autostart, high availability and postponed changes. */
static void announce_end(const struct rf_backup *backup, const struct restore *restore)
{
    rf_autofree char *step = rf_format("backup-restore/%s/live", restore->name);
    rf_autofree char *title = rf_format("Live restore of %s", restore->name);
    rf_emit(backup->env->events,
            &(struct rf_event){
                .step = step, .title = title, .state = RF_DONE, .message = "all data has arrived", .seconds = -1});
    rf_run_argv(backup->env->runner,
                RF_ARGV("systemd-run", "--quiet", "--collect", "--no-block", "--property=After=richtfest-apply.service",
                        "systemctl", "start", "richtfest-apply.service"),
                NULL);
}

/* A restore also ends if its guest, which is off then, is deleted or gets other disks. */
static bool conclude(const struct rf_backup *backup, const struct restore *restore)
{
    const rf_node_model *model = backup->model;
    const bool reachable = rf_location_available(model->root, restore->name); /* asked before and after */
    rf_autofree char *snapshot = rf_restoring_snapshot(model, restore->name);
    rf_autofree char *manifest = rf_live_manifest_path(model, restore->export.snapshot);
    struct rf_domain_status status;
    if ((snapshot && strcmp(snapshot, restore->export.snapshot) == 0) || !reachable ||
        !rf_location_available(model->root, restore->name))
        return false;
    if (rf_overlay_refuse_deleted(model, restore->name, NULL) < 0) /* the file that it runs on may need the backup */
        return false;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, restore->name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        rf_disk_flush(disks.items[i].image, NULL); /* its header, before the backup may expire */
    rf_remove_file(manifest, NULL);
    if (!snapshot && rf_domain_status(model->libvirt, restore->name, &status, NULL) == 0 && status.active) {
        if (rf_domain_disk_pause(model->libvirt, restore->name) == RF_PAUSE_IO_ERROR)
            rf_domain_resume(model->libvirt, restore->name, NULL);
        announce_end(backup, restore);
    }
    return true;
}

static void adopt(rf_pull *pull, const char *name)
{
    struct restore **link = &pull->restores;
    while (*link && strcmp((*link)->name, name) != 0)
        link = &(*link)->next;
    char *snapshot = *link ? NULL : rf_restoring_snapshot(pull->source.backup->model, name);
    if (!snapshot)
        return;
    *link = rf_alloc(sizeof(**link));
    **link = (struct restore){.name = rf_strdup(name), .export.snapshot = snapshot, .since = rf_now()};
}

/* "problem" becomes an alert, so it must stay the same while the cause lasts. The first one of a round is kept. */
static void report(struct restore *restore, const char *problem, const rf_error *cause)
{
    rf_autofree char *text = rf_error_text(cause);
    if (!json_object_get(restore->status, "problem"))
        json_object_update_new(restore->status,
                               json_pack("{s:s,s:s*}", "problem", problem, "cause", text ? rf_printable(text) : NULL));
}

static void report_loss(struct restore *restore)
{
    const rf_manifest *manifest = restore->export.stored.manifest;
    rf_autojson json_t *lost = json_array();
    rf_autofree char *text = NULL;
    for (size_t i = 0; i < manifest->count; i++) {
        if (!restore->export.lost[i])
            continue;
        rf_autofree char *range = rf_segment_range(manifest, i);
        if (json_array_size(lost) < RANGES_NAMED)
            rf_append(&text, "%s%s", text ? ", " : "the repository has lost ", range);
        json_array_append_new(lost, json_integer((json_int_t)i));
    }
    if (!text)
        return;
    rf_append(&text, "%s; see " RF_DOCS "/how-to/restore.md#start-the-guest-at-once",
              json_array_size(lost) > RANGES_NAMED ? " and more" : "");
    json_object_set(restore->status, "lost", lost);
    report(restore, text, NULL);
}

static bool any_boots(const rf_pull *pull)
{
    for (const struct restore *restore = pull->restores; restore; restore = restore->next) {
        const struct rf_node_guest *guest = rf_node_guest_named(pull->source.backup->model, restore->name);
        rf_autojson json_t *healthy = guest ? rf_health_recorded(guest) : NULL;
        if (!healthy && rf_now() - restore->since < BOOT_SECONDS)
            return true;
    }
    return false;
}

static bool any_busy(const rf_pull *pull)
{
    for (const struct restore *restore = pull->restores; restore; restore = restore->next)
        for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
            if (restore->disks[i].busy)
                return true;
    return false;
}

static bool may_retry(const struct restore *restore, double last)
{
    return !json_object_get(restore->status, "lost") || rf_now() - last > LOST_SECONDS;
}

/* One disk is pulled at a time, so that the first guests can be backed up again early. */
static void drive_disk(rf_pull *pull, struct restore *restore, size_t index, uint64_t speed)
{
    const rf_node_model *model = pull->source.backup->model;
    struct disk *disk = &restore->disks[index];
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, restore->name);
    rf_autofree char *snapshot = rf_restoring_disk(model, restore->name, index);
    rf_autoerror rf_error *error = NULL;
    const struct rf_pull_job job = {model->libvirt,
                                    restore->name,
                                    disks.items[index].image,
                                    .speed = speed,
                                    .start = !any_busy(pull) && may_retry(restore, disk->last_busy),
                                    .flush = rf_now() - pull->flushed > FLUSH_SECONDS};
    disk->busy = snapshot && rf_pull_job_drive(&job, &disk->offset, &error) > 0;
    if (disk->busy)
        disk->last_busy = rf_now();
    if (!snapshot)
        disk->offset = UINT64_MAX;
    if (error)
        report(restore, "QEMU cannot finish the disk; 'sudo richtfest status' shows the cause", error);
}

static void drive(rf_pull *pull, struct restore *restore)
{
    const rf_node_model *model = pull->source.backup->model;
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, restore->name, &status, NULL) < 0 || !status.active) {
        for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
            restore->disks[i].busy = false;
        if (restore->has_run || rf_now() - restore->since > BOOT_SECONDS)
            report(restore, "it continues only while the guest runs; run 'sudo richtfest apply --node'", NULL);
        return;
    }
    restore->has_run = true;
    if (rf_location_may_hang(model->root, restore->name)) {
        report(restore, "its pool is unavailable", NULL);
        return;
    }
    const enum rf_disk_pause pause = rf_domain_disk_pause(model->libvirt, restore->name);
    const bool full = rf_backup_check_pool(model, NULL) < 0;
    if (full || pause == RF_PAUSE_NO_SPACE)
        report(restore, "the pool has no space left; free up space there", NULL);
    if (pause != RF_PAUSE_NONE && !(full && pause == RF_PAUSE_NO_SPACE) && may_retry(restore, restore->resumed)) {
        restore->resumed = rf_now();
        rf_domain_resume(model->libvirt, restore->name, NULL);
    }
    const uint64_t speed = full ? 1 : any_boots(pull) ? BOOT_SPEED : 0;
    for (size_t i = 0; i < restore->export.stored.manifest->disks_count; i++)
        drive_disk(pull, restore, i, speed);
}

static void serve(rf_pull *pull, struct restore *restore)
{
    rf_autoerror rf_error *error = NULL;
    json_decref(restore->status);
    restore->status = json_pack("{s:s}", "snapshot", restore->export.snapshot);
    if (rf_live_export_serve(&pull->source, &restore->export, &error) < 0)
        report(restore, "the backup cannot be served; 'sudo richtfest status' shows the cause", error);
}

static void advance(rf_pull *pull, struct restore *restore, const rf_error *unmounted)
{
    rf_autoerror rf_error *error = NULL;
    if (json_object_get(restore->status, "problem"))
        return;
    if (unmounted || rf_live_export_check(&pull->source, &restore->export, &error) < 0) {
        report(restore, "the repository cannot be read, and the guest pauses when it needs missing data",
               unmounted ?: error);
        return;
    }
    report_loss(restore);
    drive(pull, restore);
}

static uint64_t bytes_pulled(const struct restore *restore)
{
    const rf_manifest *manifest = restore->export.stored.manifest;
    uint64_t bytes = 0;
    for (size_t i = 0; i < manifest->disks_count; i++) {
        const size_t first = rf_manifest_first(manifest, i), end = rf_manifest_first(manifest, i + 1);
        const size_t reached = first + restore->disks[i].offset / RF_SEGMENT_BYTES;
        bytes += rf_manifest_bytes_between(manifest, first, reached < end ? reached : end);
    }
    return bytes;
}

static void sample_rate(rf_pull *pull)
{
    const double seconds = rf_now() - pull->sampled;
    if (seconds < RATE_SECONDS)
        return;
    const uint64_t fetched = rf_reader_fetched(pull->source.reader);
    const double rate = (double)(fetched - pull->fetched) / seconds;
    pull->rate = any_boots(pull) ? 0 : pull->rate > 0 ? 0.7 * pull->rate + 0.3 * rate : rate;
    pull->fetched = fetched;
    pull->sampled += seconds;
}

static void publish(const rf_pull *pull)
{
    rf_autojson json_t *progress = json_pack("{s:I,s:{}}", "uptime", (json_int_t)rf_now(), "guests");
    double queued = 0;
    for (const struct restore *restore = pull->restores; restore; restore = restore->next) {
        json_object_set(json_object_get(progress, "guests"), restore->name, restore->status);
        if (!restore->export.stored.manifest)
            continue;
        const uint64_t total = rf_manifest_bytes(restore->export.stored.manifest, 0), done = bytes_pulled(restore);
        json_object_update_new(restore->status,
                               json_pack("{s:I,s:I}", "done", (json_int_t)done, "total", (json_int_t)total));
        queued += (double)(total - done);
        if (pull->rate >= 1 && !json_object_get(restore->status, "problem"))
            json_object_set_new(restore->status, "seconds_left", json_integer((json_int_t)(queued / pull->rate)));
    }
    rf_json_save(RF_LIVE_PROGRESS, progress, NULL);
}

bool rf_pull_round(rf_pull *pull)
{
    const struct rf_backup *backup = pull->source.backup;
    const bool flushing = rf_now() - pull->flushed > FLUSH_SECONDS;
    rf_autoerror rf_error *unmounted = NULL;
    for (struct restore **link = &pull->restores; *link;)
        if (conclude(backup, *link))
            drop(link);
        else
            link = &(*link)->next;
    for (size_t i = 0; i < backup->model->guests_count; i++)
        adopt(pull, backup->model->guests[i].asked->name);
    if (!pull->restores)
        return false;
    for (struct restore *restore = pull->restores; restore; restore = restore->next)
        serve(pull, restore);
    if (!rf_exists(RF_LIVE_PROGRESS))
        publish(pull);
    rf_live_source_mount(&pull->source, &unmounted);
    for (struct restore *restore = pull->restores; restore; restore = restore->next)
        advance(pull, restore, unmounted);
    if (flushing)
        pull->flushed = rf_now();
    sample_rate(pull);
    publish(pull);
    return true;
}
