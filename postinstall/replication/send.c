/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/send.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/source.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/opened.h"
#include "postinstall/model/placement.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/delta.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/record.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/stages.h"

#include <string.h>
#include <sys/stat.h>

enum { OFFER_SECONDS = 600, YIELD_SECONDS = 3 * 3600 };

struct sender {
    const struct rf_node_guest *guest;
    const struct rf_send_options *options;
    const char *name, *standby;
    struct rf_lineage lineage;
    json_t *base, *point, *record; /* the standby's point or NULL, and the new one */
    char *since, *bitmap;
    const char *reason; /* why hashes are compared; NULL for an increment */
    struct rf_backup_source source;
    struct rf_lock no_start;
    struct rf_extents extents[RF_GUEST_DISKS_MAX]; /* the changes, or else all data */
    uint64_t changed;
    struct rf_link link;
    time_t time;
    double started;
};

char *rf_point_bitmap(const json_t *point)
{
    return rf_format(RF_BITMAP_COPY_PREFIX "%s", rf_json_string(point, "id"));
}

static int keep_bitmap(const rf_node_model *model, rf_runner *runner, const char *name, const char *keep,
                       rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < disks.count; i++)
        if (rf_exists(disks.items[i].path) &&
            rf_copy_bitmaps_keep(runner, model->libvirt, name, disks.items[i].path, keep, err) < 0)
            return -1;
    return 0;
}

int rf_send_forget(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    struct rf_domain_status status;
    if (rf_backup_source_recover(opened->guest, err) < 0 || rf_domain_status(model->libvirt, name, &status, err) < 0)
        return -1;
    return status.defined ? keep_bitmap(model, runner, name, NULL, err) : 0;
}

/* Returns 1 if the bitmap has recorded every write on all disks. */
static int bitmap_usable(const struct rf_node_guest *guest, rf_runner *runner, const char *bitmap, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < disks.count; i++) {
        rf_autojson json_t *bitmaps =
            rf_backup_bitmaps(runner, guest->node->libvirt, guest->asked->name, disks.items[i].path, err);
        if (!rf_json_true(bitmaps, bitmap))
            return bitmaps ? 0 : -1;
    }
    return 1;
}

int rf_replication_refuse_shared(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *pool = rf_location_shared(guest->node->root, name);
    if (!pool)
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s is in the shared pool %s, and fails over without a copy; remove `replicate`, or run 'richtfest "
                   "guest move %s --pool main'",
                   name, pool, name);
}

static int check_guest(const struct sender *sender, rf_error **err)
{
    const struct rf_node_guest *guest = sender->guest;
    if (!sender->options->moving && rf_guest_require_here(guest, err) < 0)
        return -1;
    if (rf_replication_refuse_shared(guest, err) < 0)
        return -1;
    if (!rf_guest_settled(guest))
        return rf_fail(err, RF_FAILED, "%s is not provisioned yet; run 'richtfest apply --node' first", sender->name);
    if (!rf_pool_unmounted(guest->node->root))
        rf_disk_loss_detect(guest);
    if (rf_backup_source_recover(guest, err) < 0)
        return -1;
    return rf_require(guest->node, sender->name, RF_DO_REPLICATE, err);
}

/* From here on, this node does not start the guest after a boot before it has heard from the others. */
static int record_standby(const struct sender *sender, rf_runner *runner, rf_error **err)
{
    const rf_cluster *cluster = sender->guest->node->cluster;
    rf_autojson json_t *patch = json_pack("{s:{s:{s:s}}}", "guests", sender->name, "standby", sender->standby);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s}}}", "guests", sender->name, "node", cluster->self->id);
    if (rf_same(rf_cluster_entry(cluster, sender->name).standby, sender->standby))
        return 0;
    return rf_cluster_update(cluster, runner, &(struct rf_cluster_update){.patch = patch, .expect = expect}, err);
}

static int ask(void *job, struct rf_step_env *env, rf_error **err)
{
    struct sender *sender = job;
    const rf_cluster *cluster = sender->guest->node->cluster;
    const struct rf_cluster_member *standby = rf_cluster_member(cluster, sender->standby);
    rf_autojson json_t *offer = NULL;
    if (!standby)
        return rf_fail(err, RF_FAILED, "the standby %s has not joined the cluster", sender->standby);
    if (check_guest(sender, err) < 0 || rf_lineage_ensure(sender->guest, &sender->lineage, err) < 0 ||
        record_standby(sender, env->runner, err) < 0)
        return -1;
    rf_autojson json_t *args =
        json_pack("{s:s,s:s,s:b,s:o}", "guest", sender->name, "lineage", sender->lineage.id, "replace",
                  sender->options->replace, "version", rf_bundle_version(cluster->shared));
    if (rf_rpc(cluster, env->runner, standby, &(struct rf_rpc_call){"copy-offer", args, OFFER_SECONDS}, &offer, err) <
        0)
        return -1;
    sender->base = json_incref(json_object_get(offer, "point"));
    if (!sender->base)
        sender->reason = json_object_get(offer, "damaged")   ? "the copy is damaged; check the standby's storage"
                         : json_object_get(offer, "changed") ? "the copy was repaired or changed on the standby"
                                                             : "this is the first copy";
    return sender->base ? rf_point_check(sender->base, sender->name, err) : 0;
}

static int choose_base(struct sender *sender, rf_runner *runner, rf_error **err)
{
    rf_autofree char *bitmap = sender->base ? rf_point_bitmap(sender->base) : NULL;
    const int usable = bitmap ? bitmap_usable(sender->guest, runner, bitmap, err) : 0;
    if (usable < 0)
        return -1;
    if (usable)
        sender->since = RF_STEAL(bitmap);
    if (sender->base && !usable)
        sender->reason = "the record of changes was lost in a crash, move, resize, rollback or restore";
    else if (sender->base && sender->options->compare)
        sender->reason = "--compare was given";
    return keep_bitmap(sender->guest->node, runner, sender->name, sender->since, err);
}

static int list_changes(struct sender *sender, rf_error **err)
{
    json_t *sizes = json_object_get(sender->point, "disks");
    rf_nbd *const *nbd = sender->source.nbd;
    for (size_t i = 0; i < rf_guest_disk_count(sender->guest); i++)
        json_array_append_new(sizes, json_integer((json_int_t)rf_nbd_size(nbd[i])));
    if (!sender->reason && !json_equal(sizes, json_object_get(sender->base, "disks")))
        sender->reason = "a disk was resized or removed";
    for (size_t i = 0; i < json_array_size(sizes); i++) {
        if (rf_nbd_extents(nbd[i], sender->reason ? RF_EXTENT_DATA : RF_EXTENT_DIRTY,
                           (struct rf_extent){0, rf_nbd_size(nbd[i])}, &sender->extents[i], err) < 0)
            return -1;
        sender->changed += sender->extents[i].bytes;
    }
    return 0;
}

static int export(void *job, struct rf_step_env *env, rf_error **err)
{
    struct sender *sender = job;
    char id[RF_UUID_TEXT];
    rf_uuid_random(id);
    sender->point = json_pack("{s:i,s:s,s:s,s:s,s:[]}", "format", RF_COPY_FORMAT, "guest", sender->name, "id", id,
                              "lineage", sender->lineage.id, "disks");
    sender->bitmap = rf_point_bitmap(sender->point);
    /* qemu-img locks the disks of a guest that is off, which would make its start fail. A move excludes that anyway. */
    if ((!sender->options->moving &&
         rf_guest_claim(sender->guest->node, sender->name, RF_OP_START, &sender->no_start, err) < 0) ||
        rf_damage_check(sender->guest->node, env->runner, sender->name, err) < 0 ||
        choose_base(sender, env->runner, err) < 0)
        return -1;
    sender->lineage = rf_lineage_of(sender->guest); /* that check may have begun an epoch */
    json_object_update_new(sender->point, rf_fork_json(sender->lineage.fork));
    sender->source = (struct rf_backup_source){
        .guest = sender->guest, .bitmap = sender->bitmap, .since = sender->since, .for_copy = true};
    sender->time = time(NULL);
    if (rf_backup_source_open(env, &sender->source, err) < 0 || !(sender->record = rf_record_pack(sender->guest, err)))
        return -1;
    if (!sender->source.in_place)
        rf_lock_release(&sender->no_start);
    return list_changes(sender, err);
}

/* A first copy can take days, which must not cost the node its backups. The next comparison continues it. */
static int make_way(const struct sender *sender, rf_error **err)
{
    const rf_node_model *model = sender->guest->node;
    rf_autofree char *waiter = rf_claim_waiter(model, sender->name, RF_OP_REPLICATE, RF_VERDICT_PREEMPT);
    if (!waiter && sender->reason && rf_now() - sender->started > YIELD_SECONDS)
        waiter = rf_claim_waiter(model, sender->name, RF_OP_REPLICATE, RF_VERDICT_WAIT);
    return waiter ? rf_fail(err, RF_FAILED, "the transfer has made way for %s, and is repeated later", waiter) : 0;
}

static int proceed(void *data, rf_error **err)
{
    const struct sender *sender = data;
    if (sender->options->cancelled && sender->options->cancelled())
        return rf_fail(err, RF_FAILED, "cancelled");
    if (!sender->options->moving && make_way(sender, err) < 0)
        return -1;
    return sender->source.live ? rf_backup_check_pool(sender->guest->node, err) : 0;
}

/* The data among the changes, or more: a discarded range counts as changed but needs no space. */
static uint64_t bytes_needed(const struct sender *sender)
{
    uint64_t bytes = sender->reason ? sender->changed : 0;
    for (size_t i = 0; !sender->reason && i < rf_point_disks(sender->point); i++)
        for (size_t k = 0; k < sender->extents[i].count; k++) {
            const struct rf_extent extent = sender->extents[i].items[k];
            rf_autoextents struct rf_extents data = {0};
            const bool mapped = extent.end - extent.offset > RF_DATA_BYTES &&
                                rf_nbd_extents(sender->source.nbd[i], RF_EXTENT_DATA, extent, &data, NULL) == 0;
            bytes += mapped ? data.bytes : extent.end - extent.offset;
        }
    return bytes;
}

static int begin(void *job, struct rf_step_env *env, rf_error **err)
{
    struct sender *sender = job;
    rf_autojson json_t *message =
        json_pack("{s:s*,s:b,s:I}", "base", sender->reason ? NULL : rf_json_string(sender->base, "id"), "replace",
                  sender->options->replace, "bytes", (json_int_t)bytes_needed(sender));
    json_object_update(message, sender->point);
    if (sender->reason)
        rf_step_note(env, "reading all data of %s: %s", sender->name, sender->reason);
    sender->link = (struct rf_link){
        .guest = sender->guest, .bandwidth = sender->options->bandwidth, .proceed = proceed, .data = sender};
    if (rf_link_open(&sender->link, err) < 0 || rf_link_send_json(&sender->link, RF_FRAME_BEGIN, message, err) < 0)
        return -1;
    return rf_link_await_ok(&sender->link, err);
}

static int transfer(void *job, struct rf_step_env *env, rf_error **err)
{
    struct sender *sender = job;
    struct rf_delta delta = {.link = &sender->link, .env = env};
    for (size_t i = 0; i < rf_point_disks(sender->point); i++)
        delta.total += sender->reason ? rf_point_size(sender->point, i) : sender->extents[i].bytes;
    for (unsigned i = 0; i < rf_point_disks(sender->point); i++) {
        rf_nbd *nbd = sender->source.nbd[i];
        if ((sender->reason ? rf_delta_send_differences(&delta, nbd, i, err)
                            : rf_delta_send_extents(&delta, nbd, i, &sender->extents[i], err)) < 0)
            return -1;
    }
    rf_backup_source_close(&sender->source);
    rf_lock_release(&sender->no_start);
    return 0;
}

static int commit(void *job, struct rf_step_env *env, rf_error **err)
{
    struct sender *sender = job;
    rf_autojson json_t *message = json_pack("{s:O}", "record", sender->record);
    (void)env;
    return rf_link_send_json(&sender->link, RF_FRAME_COMMIT, message, err) < 0 ? -1
                                                                               : rf_link_await_ok(&sender->link, err);
}

/* If the guest is just starting or stopping, the next transfer removes the old bitmap. So it does for a guest that is
 * off, because qemu-img would keep it from starting now. */
static int tidy(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct sender *sender = job;
    (void)err;
    if (strcmp(sender->source.consistency, "offline") != 0)
        keep_bitmap(sender->guest->node, env->runner, sender->name, sender->bitmap, NULL);
    return 0;
}

static const struct rf_stage stages[] = {
    {"replicate/ask", "Ask the standby of GUEST for its point", ask},
    {"replicate/export", "Open the disks of GUEST", export},
    {"replicate/begin", "Prepare the copy of GUEST", begin},
    {"replicate/transfer", "Send the changes of GUEST", transfer},
    {"replicate/commit", "Switch the copy of GUEST to the new point", commit},
    {"replicate/tidy", "Forget the previous point of GUEST", tidy},
    {0},
};

static void sender_clear(struct sender *sender)
{
    rf_link_close(&sender->link);
    rf_backup_source_close(&sender->source);
    rf_lock_release(&sender->no_start);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        rf_extents_clear(&sender->extents[i]);
    json_decref(sender->base);
    json_decref(sender->point);
    json_decref(sender->record);
    free(sender->since);
    free(sender->bitmap);
}

static json_t *summary(const struct sender *sender)
{
    return json_pack("{s:I,s:f,s:I,s:o*,s:s,s:s*,s:O}", "time", (json_int_t)sender->time, "seconds",
                     rf_now() - sender->started, "bytes", (json_int_t)sender->link.stream.sent, "changed",
                     sender->reason ? NULL : json_integer((json_int_t)sender->changed), "method",
                     sender->reason ? "comparison" : "increment", "reason", sender->reason, "point", sender->point);
}

json_t *rf_send(const struct rf_node_guest *guest, struct rf_step_env *env, const struct rf_send_options *options,
                rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autoerror rf_error *error = NULL;
    RF_CLEANUP(sender_clear)
    struct sender sender = {guest, options, guest->asked->name, rf_copy_standby(guest), .started = rf_now()};
    if (rf_copy_lock(guest->node, sender.name, RF_COPY_TRANSFER, true, &lock, err) < 0 ||
        rf_history_begin(guest, err) < 0)
        return NULL;
    json_t *result =
        rf_stages_run(stages, &sender, sender.name, env, options->kill_at, &error) < 0 ? NULL : summary(&sender);
    rf_history_end(guest, result, error);
    if (error && err)
        *err = RF_STEAL(error);
    return result;
}
