/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/save.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/segment_view.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/source.h"
#include "postinstall/backup/survey.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/network/proxy.h"
#include "postinstall/sharing/owner.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { WATCH_MS = 250 };

/* One run of `restic backup`. */
struct upload {
    const char *stage, *host, *tags;
    const char *parent; /* NULL: read every file */
    struct rf_child restic;
    const rf_segment_view *view; /* or NULL */
    uint64_t expected;           /* bytes to read from the view */
    bool scratch;                /* the guest's writes fill the pool meanwhile */
    bool no_space;               /* in the repository */
};

static int attempt(struct rf_backup *backup, struct upload *upload, const char *patience, rf_error **err)
{
    rf_autofree char *parent = upload->parent ? rf_format("--parent=%s", upload->parent) : rf_strdup("--force");
    rf_child_close(&upload->restic);
    if (rf_restic_start(backup->restic,
                        RF_ARGV("backup", "--json", "--quiet", "--no-scan", "--retry-lock", patience, "--host",
                                upload->host, "--tag", upload->tags, parent, "."),
                        upload->stage, false, &upload->restic, err) < 0)
        return -1;
    while (!rf_child_wait(&upload->restic, WATCH_MS)) {
        if (rf_restic_full(&upload->restic))
            rf_child_kill(&upload->restic);
        if (upload->scratch && rf_backup_check_pool(backup->model, err) < 0)
            return -1;
        if (upload->view)
            rf_step_progress(backup->env, rf_segment_view_read(upload->view), upload->expected, "bytes");
    }
    return upload->view ? rf_segment_view_check(upload->view, err) : 0;
}

static int supervise(struct rf_backup *backup, struct upload *upload, json_t *details, rf_error **err)
{
    struct rf_child *running = &upload->restic;
    if (attempt(backup, upload, "0s", err) < 0)
        return -1;
    /* Another node prunes, or a prune was killed. `unlock` removes stale locks only. */
    if (running->status == RF_RESTIC_LOCKED &&
        (rf_restic_run(backup->restic, RF_ARGV("unlock"), NULL, err) < 0 || attempt(backup, upload, "1h", err) < 0))
        return -1;
    if (rf_restic_finish(backup->restic, running, err) < 0)
        return -1;
    rf_autofree char *text = rf_child_text(running->out);
    rf_autojson json_t *summary = json_loads(text, JSON_DISABLE_EOF_CHECK, NULL);
    if (!rf_json_string(summary, "snapshot_id"))
        return rf_fail(err, RF_FAILED, "restic did not report a new snapshot");
    json_object_set(details, "snapshot", json_object_get(summary, "snapshot_id"));
    json_object_set_new(details, "added", json_integer(rf_json_integer(summary, "data_added_packed", 0)));
    return 0;
}

/* restic ends before its view does, or it would save a snapshot without the remaining segments. */
static int run_restic(struct rf_backup *backup, struct upload *upload, json_t *details, rf_error **err)
{
    const int result = supervise(backup, upload, details, err);
    upload->no_space = result < 0 && upload->restic.pid && rf_restic_full(&upload->restic);
    rf_child_close(&upload->restic);
    return result;
}

/* The manifest of the guest's last backup from this node, with the members "snapshot" and "bitmap". */
static char *parent_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, RF_BACKUP_STATE "/%s.parent.json", guest->asked->name);
}

/* Why the parent is of no use, or NULL. */
static const char *parent_problem(const struct rf_backup *backup, const rf_manifest *parent, const json_t *bitmaps)
{
    const char *snapshot = parent ? rf_json_string(parent->about, "snapshot") : NULL;
    const char *bitmap = parent ? rf_json_string(parent->about, "bitmap") : NULL;
    rf_autojson json_t *findings = rf_survey_findings(backup->model);
    if (!snapshot || !bitmap)
        return "this node has not backed the guest up before";
    if (json_object_get(findings, "damaged"))
        return "the previous backup may have lost data";
    const char *found = rf_json_string(rf_snapshot_find(backup->snapshots, snapshot), "id");
    if (!found || strcmp(found, snapshot) != 0)
        return "the previous backup is no longer in the repository";
    if (!rf_json_true(bitmaps, bitmap))
        return "the record of changes was lost in a crash, move, rollback or restore";
    return NULL;
}

struct run {
    struct rf_backup *backup;
    const struct rf_node_guest *guest;
    json_t *details;
    const char *full; /* why everything is read, or NULL */
    rf_manifest *parent, *manifest;
    uint64_t changed; /* bytes */
    struct rf_lineage lineage;
    struct rf_lock no_start; /* qemu-img locks the disks of a guest that is off, which would make its start fail */
    bool in_place;           /* an HA guest that is off has no clone, so it stays off to the end */
};

static void run_clear(struct run *run)
{
    rf_manifest_free(run->parent);
    rf_manifest_free(run->manifest);
    rf_lock_release(&run->no_start);
}

static int describe_disk(struct run *run, const struct rf_backup_source *source, rf_error **err)
{
    const struct rf_node_guest *guest = run->guest;
    const size_t count = rf_guest_disk_count(guest);
    uint64_t sizes[RF_GUEST_DISKS_MAX];
    for (size_t i = 0; i < count; i++)
        sizes[i] = rf_nbd_size(source->nbd[i]);
    rf_manifest *manifest = run->manifest = rf_manifest_new_disks(sizes, count);
    rf_autofree bool *data = rf_alloc(manifest->count + 1), *dirty = rf_alloc(manifest->count + 1);
    for (size_t i = 0; i < count; i++) {
        const size_t first = rf_manifest_first(manifest, i);
        if (rf_nbd_map(source->nbd[i], data + first, dirty + first, err) < 0)
            return -1;
    }
    if (!run->full && memcmp(run->parent->disks, manifest->disks, sizeof(manifest->disks)) != 0)
        run->full = "the disk was resized";
    const int64_t now = rf_manifest_advance(manifest, run->full ? NULL : run->parent, data, dirty, time(NULL));
    run->changed = rf_manifest_bytes(manifest, now);
    json_object_update_new(manifest->about, json_pack("{s:s,s:s,s:s,s:s,s:s}", "guest", guest->asked->name, "recipe",
                                                      guest->recipe->name, "address", guest->address, "consistency",
                                                      source->consistency, "version", RF_VERSION));
    return 0;
}

static char *unfinished_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, RF_BACKUP_STATE "/%s.unfinished", guest->asked->name);
}

time_t rf_backup_unfinished_since(const struct rf_node_guest *guest)
{
    rf_autofree char *path = unfinished_path(guest);
    struct stat status;
    return stat(path, &status) == 0 ? status.st_mtime : 0;
}

/* In a full repository, the next attempt needs the space more than the uploaded part. */
static int upload_marked(struct run *run, struct upload *upload, rf_error **err)
{
    rf_autofree char *mark = unfinished_path(run->guest);
    if (!rf_exists(mark) && rf_write_file(mark, "", 0, 0600, err) < 0)
        return -1;
    const int result = run_restic(run->backup, upload, run->details, err);
    if (result == 0 || upload->no_space)
        rf_remove_file(mark, NULL);
    return result;
}

/* The stage is the snapshot's path, by which `restic forget` on another machine tells lineages apart. */
static int upload_guest(struct run *run, const struct rf_backup_source *source, rf_error **err)
{
    const char *name = run->guest->asked->name;
    const rf_profile *profile = run->guest->node->profile;
    rf_autofree char *label = run->lineage.inherits ? rf_strdup(name) : rf_format("%s@%s", name, run->lineage.id);
    rf_autostage char *stage = rf_backup_stage(run->backup->model, label, err);
    if (!stage)
        return -1;
    rf_autofree char *files = rf_format("%s/files", stage), *disk = rf_format("%s/disk", stage);
    rf_autofree char *manifest = rf_format("%s/" RF_MANIFEST_NAME, stage);
    rf_autofree char *tags = rf_format(RF_RESTIC_TAG ",guest=%s,address=%s,lineage=%s,by=%s,epoch=%lld,term=%lld", name,
                                       run->guest->address, run->lineage.id, profile->node.id,
                                       (long long)run->lineage.fork.epoch, (long long)run->lineage.fork.term);
    if (profile->cluster.id)
        rf_append(&tags, ",cluster=%s", profile->cluster.id);
    rf_autojson json_t *pools = rf_disk_pools(run->guest->node, name);
    rf_autofree char *joined = rf_json_join(pools, "+");
    if (joined)
        rf_append(&tags, ",pools=%s", joined);
    struct upload upload = {.stage = stage,
                            .host = name,
                            .tags = tags,
                            .parent = run->full ? NULL : rf_json_string(run->parent->about, "snapshot"),
                            .expected = run->changed,
                            .scratch = source->live};
    if (rf_records_collect(run->guest, files, err) < 0 || rf_manifest_save(run->manifest, manifest, err) < 0)
        return -1;
    rf_autosegmentview rf_segment_view *view =
        rf_segment_view_mount(disk, run->manifest, source->nbd, &upload.restic, err);
    upload.view = view;
    if (!view || upload_marked(run, &upload, err) < 0)
        return -1;
    json_object_update_new(run->details,
                           json_pack("{s:I,s:I,s:s,s:s*}", "size", (json_int_t)rf_manifest_bytes(run->manifest, 0),
                                     "read", (json_int_t)rf_segment_view_read(view), "consistency", source->consistency,
                                     "full", run->full));
    return 0;
}

static int transfer(struct run *run, const char *since, const char *bitmap, rf_error **err)
{
    rf_autobackupsource struct rf_backup_source source = {.guest = run->guest, .since = since, .bitmap = bitmap};
    if (rf_backup_source_open(run->backup->env, &source, err) < 0 || describe_disk(run, &source, err) < 0)
        return -1;
    run->in_place |= source.in_place;
    if (!run->in_place)
        rf_lock_release(&run->no_start);
    if (run->full)
        rf_step_note(run->backup->env, "reading the whole disk: %s", run->full);
    return upload_guest(run, &source, err);
}

static int check_guest(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_domain_status status;
    if (rf_offline_applies(guest, err) < 0 || rf_domain_status(guest->node->libvirt, name, &status, err) < 0)
        return -1;
    if (!status.defined || !rf_guest_settled(guest))
        return rf_fail(err, RF_FAILED, "%s is not set up yet; run 'richtfest apply --node' first", name);
    return rf_backup_source_recover(guest, err) < 0 ? -1 : rf_require(guest->node, name, RF_DO_BACKUP, err);
}

/* The guest may have been started or shut down since check_guest. */
static int hold_start(struct run *run, rf_error **err)
{
    if (rf_guest_claim(run->guest->node, run->guest->asked->name, RF_OP_START, &run->no_start, err) < 0)
        return -1;
    const int offline = rf_offline_applies(run->guest, err);
    run->in_place = offline > 0;
    return offline < 0 ? -1 : 0;
}

/* The bitmaps that have recorded every write on all of the guest's disks. */
static json_t *usable_bitmaps(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *common = NULL;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autojson json_t *own =
            rf_backup_bitmaps(runner, guest->node->libvirt, guest->asked->name, disks.items[i].path, err);
        const char *name;
        json_t *usable;
        if (!own)
            return NULL;
        if (!common)
            common = json_copy(own);
        json_object_foreach(common, name, usable)
        {
            if (!rf_json_true(own, name))
                json_object_set_new(common, name, json_false());
        }
    }
    return RF_STEAL(common);
}

static int keep_bitmap(rf_runner *runner, const struct rf_node_guest *guest, const char *keep, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        if (rf_backup_bitmaps_keep(runner, guest->node->libvirt, guest->asked->name, disks.items[i].path, keep, err) <
            0)
            return -1;
    return 0;
}

static void describe_history(struct run *run)
{
    rf_autojson json_t *record = rf_survey_record(run->guest->node, (struct rf_job){RF_JOB_BACKUP, run->guest});
    const time_t unfrozen = rf_job_unfrozen_since(json_object_get(record, "success"));
    json_object_set_new(run->details, "lineage", json_string(run->lineage.id));
    json_object_set_new(run->details, "epoch", json_integer(run->lineage.fork.epoch));
    json_object_set_new(run->details, "term", json_integer(run->lineage.fork.term));
    if (unfrozen)
        json_object_set_new(run->details, "unfrozen_since", json_integer(unfrozen));
}

/* The old bitmap goes only after the new parent is recorded, so a failed run loses no change. */
static int commit(struct run *run, const char *bitmap, rf_error **err)
{
    const struct rf_node_guest *guest = run->guest;
    const char *snapshot = rf_json_string(run->details, "snapshot");
    rf_autofree char *path = parent_path(guest);
    json_object_update_new(run->manifest->about, json_pack("{s:s,s:s}", "snapshot", snapshot, "bitmap", bitmap));
    json_array_append_new(run->backup->snapshots,
                          json_pack("{s:s,s:I,s:s,s:s}", "id", snapshot, "time", (json_int_t)time(NULL), "guest",
                                    guest->asked->name, "lineage", run->lineage.id));
    describe_history(run);
    if (rf_manifest_save(run->manifest, path, err) < 0 || rf_conflict_forget(guest, err) < 0)
        return -1;
    /* If the guest is just starting or stopping, the next backup removes it. */
    if (run->in_place || rf_guest_claim_try(guest->node, guest->asked->name, RF_OP_START, &run->no_start, NULL) > 0)
        keep_bitmap(run->backup->env->runner, guest, bitmap, NULL);
    return 0;
}

/* restic does not upload again what its index lists, even if the pack is lost. */
static void warn_of_damage(struct rf_backup *backup)
{
    rf_autojson json_t *findings = rf_survey_findings(backup->model);
    if (json_object_get(findings, "damaged"))
        rf_step_note(backup->env, "warning: the repository was found damaged, so this backup may lack data "
                                  "until 'richtfest backup check --full' passes; see " RF_DOCS
                                  "/how-to/backup.md#repair-a-repository");
}

int rf_backup_guest(struct rf_backup *backup, const struct rf_node_guest *guest, bool full, json_t *details,
                    rf_error **err)
{
    struct rf_lineage lineage;
    rf_runner *runner = backup->env->runner;
    rf_autofree char *path = parent_path(guest);
    if (check_guest(guest, err) < 0 || rf_owner_check(guest->asked->name, err) < 0 ||
        rf_lineage_ensure(guest, &lineage, err) < 0 || rf_backup_open(backup, RF_BACKUP_WRITE, err) < 0 ||
        rf_conflict_refuse(backup, guest, err) < 0)
        return -1;
    RF_CLEANUP(run_clear)
    struct run run = {backup, guest, details, .parent = rf_manifest_load(path, NULL), .lineage = lineage};
    if (hold_start(&run, err) < 0 || rf_damage_check(guest->node, runner, guest->asked->name, err) < 0)
        return -1;
    run.lineage = rf_lineage_of(guest); /* that check may have begun an epoch */
    rf_autojson json_t *bitmaps = usable_bitmaps(runner, guest, err);
    if (!bitmaps)
        return -1;
    const char *problem = parent_problem(backup, run.parent, bitmaps);
    const char *since = problem ? NULL : rf_json_string(run.parent->about, "bitmap");
    char uuid[RF_UUID_TEXT];
    rf_uuid_random(uuid);
    rf_autofree char *bitmap = rf_format(RF_BITMAP_PREFIX "%s", uuid);
    run.full = full ? "--full was given" : problem;
    if (keep_bitmap(runner, guest, since, err) < 0 || transfer(&run, since, bitmap, err) < 0)
        return -1;
    warn_of_damage(backup);
    return commit(&run, bitmap, err);
}

static int stage_node(const rf_node_model *model, const char *identity, const char *stage, rf_error **err)
{
    /* In this order, a rotation of the audit log during the copy loses none of its recent entries. */
    static const char *const copied[] = {
        RF_STATE_PROFILE,           RF_STATE_HANDOVER,          RF_PROXY_STATE,
        RF_STATE_DIR RF_AUDIT_HEAD, RF_STATE_DIR RF_AUDIT_FILE, RF_STATE_DIR RF_AUDIT_FILE ".1"};
    rf_autofree char *path = rf_format("%s/identity.json", stage);
    for (size_t i = 0; i < RF_COUNT(copied); i++) {
        rf_autofree char *from = rf_node_path(model, "%s", copied[i]);
        rf_autofree char *to = rf_format("%s%s", stage, strrchr(copied[i], '/'));
        if (rf_records_copy(from, to, err) < 0)
            return -1;
    }
    return rf_write_file(path, identity, strlen(identity), 0600, err);
}

int rf_backup_node(struct rf_backup *backup, const char *identity, json_t *details, rf_error **err)
{
    rf_autofree char *host = rf_format("node.%s", backup->model->profile->node.id); /* a guest's name has no dot */
    rf_autofree char *tags = rf_format(RF_RESTIC_TAG ",node=%s", backup->model->profile->node.id);
    rf_autostage char *stage = rf_backup_stage(backup->model, host, err);
    struct upload upload = {.stage = stage, .host = host, .tags = tags};
    if (!stage || rf_backup_open(backup, RF_BACKUP_WRITE, err) < 0 ||
        stage_node(backup->model, identity, stage, err) < 0)
        return -1;
    return run_restic(backup, &upload, details, err);
}
