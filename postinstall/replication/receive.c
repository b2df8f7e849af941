/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/receive.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/context.h"
#include "postinstall/guest/damage.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/image.h"
#include "postinstall/replication/record.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/stages.h"

#include <sys/stat.h>

enum { CLOSE_MS = 10 * 60 * 1000, CHECKPOINT_SECONDS = 5 };

struct receiver {
    const struct rf_node_guest *guest;
    const rf_node_model *model;
    const char *name;
    struct rf_stream *stream;
    json_t *begin, *point, *record;
    bool incremental;
    bool damaged; /* an image of the next point has failed, so no later transfer may build on it */
    uint64_t received;
    double flushed;
    rf_nbd *nbd[RF_GUEST_DISKS_MAX];
    struct rf_child servers[RF_GUEST_DISKS_MAX];
    char *buffer; /* RF_DATA_BYTES */
};

const struct rf_node_guest *rf_receive_admit(const rf_node_model *model, const char *name, const char *caller,
                                             rf_error **err)
{
    const struct rf_node_guest *guest = name ? rf_node_guest_named(model, name) : NULL;
    const char *host = guest ? rf_cluster_placement(model->cluster, name) : NULL;
    if (!guest)
        rf_fail(err, RF_BAD_MACHINE,
                "the profile has no usable guest of that name; run 'richtfest apply --node' there");
    else if (!rf_same(host, caller))
        rf_fail(err, RF_BAD_MACHINE, "%s is not placed on %s, so its disks there are stale", name, caller);
    else if (rf_copy_role(guest) != RF_COPY_STANDBY)
        rf_fail(err, RF_BAD_MACHINE, "this node is not the standby of %s", name);
    else
        return guest;
    return NULL;
}

static bool replaces(const json_t *request)
{
    return rf_json_true(request, "replace");
}

/* A copy that cannot be read may be of a newer release, and is as worth keeping as that of another disk. */
static int usable_point(const struct rf_node_guest *guest, const json_t *request, const char *lineage,
                        json_t **ret_point, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autoerror rf_error *why = NULL;
    if (rf_pool_there(guest->node, err) < 0)
        return -1;
    if (replaces(request))
        return 0;
    rf_autojson json_t *point = rf_copy_point(guest->node, name, &why);
    rf_autofree char *text = rf_error_text(why);
    if (!point && rf_error_code(why) != RF_BAD_MACHINE)
        return rf_fail(err, RF_BAD_MACHINE, "%s; 'richtfest guest replicate %s --replace-copy' overwrites it", text,
                       name);
    rf_autofree char *date = rf_date_text(rf_version_of(point).time);
    if (point && !rf_same(rf_json_string(point, "lineage"), lineage))
        return rf_fail(
            err, RF_BAD_MACHINE,
            "the copy from %s is of another disk of %s and is kept; to return to it, delete the new guest and run "
            "'richtfest guest failover %s' on %s; to overwrite it, run 'richtfest guest replicate %s "
            "--replace-copy'",
            date, name, name, guest->node->profile->node.id, name);
    *ret_point = RF_STEAL(point);
    return 0;
}

/* A damaged copy is no base for an increment, not even after a repair. It stays until a comparison has replaced it. */
static json_t *offer_of(const rf_node_model *model, json_t *point)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (point && rf_copy_require_intact(model, runner, point, NULL) < 0)
        return json_pack("{s:b}", "damaged", true);
    if (rf_copy_modified(model, point))
        return json_pack("{s:b}", "changed", true);
    return json_pack("{s:O*}", "point", point);
}

json_t *rf_receive_offer(const struct rf_node_guest *guest, const json_t *request, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *point = NULL;
    if (usable_point(guest, request, rf_json_string(request, "lineage"), &point, &error) == 0)
        return offer_of(guest->node, point);
    rf_history_begin(guest, NULL);
    rf_history_end(guest, NULL, error);
    if (err)
        *err = RF_STEAL(error);
    return NULL;
}

static int read_begin(struct receiver *receiver, rf_error **err)
{
    struct rf_frame frame;
    if (rf_stream_next(receiver->stream, &frame, err) < 0)
        return -1;
    if (frame.type != RF_FRAME_BEGIN)
        return rf_fail(err, RF_FAILED, "invalid stream: it starts with frame '%c'", frame.type);
    receiver->begin = rf_stream_json(receiver->stream, &frame, err);
    if (!receiver->begin || rf_point_check(receiver->begin, receiver->name, err) < 0)
        return -1;
    const json_t *begin = receiver->begin;
    receiver->incremental = json_object_get(begin, "base") != NULL;
    /* The age is measured by this node's clock, which is the one that is left after a failure. */
    receiver->point =
        json_pack("{s:i,s:s,s:O,s:O,s:s,s:I,s:O}", "format", RF_COPY_FORMAT, "guest", receiver->name, "id",
                  json_object_get(begin, "id"), "lineage", json_object_get(begin, "lineage"), "source",
                  receiver->guest->host, "time", (json_int_t)time(NULL), "disks", json_object_get(begin, "disks"));
    if (json_is_integer(json_object_get(begin, "epoch")))
        json_object_set(receiver->point, "epoch", json_object_get(begin, "epoch"));
    if (json_is_integer(json_object_get(begin, "term")))
        json_object_set(receiver->point, "term", json_object_get(begin, "term"));
    return 0;
}

static int need_space(const struct receiver *receiver, struct rf_step_env *env, const char *path, uint64_t bytes,
                      rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    return rf_pool_need(env, receiver->model, path, bytes, &share, err);
}

static int clone_disk(const struct receiver *receiver, struct rf_step_env *env, size_t index, rf_error **err)
{
    rf_autofree char *from = rf_copy_disk(receiver->model, receiver->name, RF_COPY_CURRENT, index);
    rf_autofree char *to = rf_copy_disk(receiver->model, receiver->name, RF_COPY_NEXT, index);
    const int cloned = rf_image_reflink(from, to, err);
    if (cloned)
        return cloned;
    if (need_space(receiver, env, to, rf_pool_taken_by(from), err) < 0)
        return rf_wrap(err, "the pool's file system has no reflinks, so each point needs a second copy");
    return rf_image_copy(env->runner, from, to, err);
}

/* A comparison can start from any intact image: best from an interrupted transfer, else from the current point. */
static int prepare_disk(struct receiver *receiver, struct rf_step_env *env, const json_t *current, size_t index,
                        rf_error **err)
{
    struct stat status;
    const uint64_t size = rf_point_size(receiver->point, index);
    rf_autofree char *disk = rf_copy_disk(receiver->model, receiver->name, RF_COPY_NEXT, index);
    rf_autofree char *base = rf_copy_disk(receiver->model, receiver->name, RF_COPY_CURRENT, index);
    if (stat(disk, &status) < 0 || status.st_nlink != 1 || /* a second name would be some other disk's */
        rf_image_require_intact(env->runner, disk, NULL) < 0) {
        if (rf_remove_file(disk, err) < 0)
            return -1;
        if (index >= rf_point_disks(current) ||
            (!receiver->incremental && rf_image_require_intact(env->runner, base, NULL) < 0))
            return rf_image_create(env->runner, disk, size, err);
        if (clone_disk(receiver, env, index, err) < 0)
            return -1;
    }
    receiver->damaged = rf_image_fit(env->runner, disk, size, err) < 0;
    return receiver->damaged ? -1 : 0;
}

static int prepare_disks(struct receiver *receiver, struct rf_step_env *env, rf_error **err)
{
    const json_t *begin = receiver->begin;
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *current = NULL;
    if (rf_copy_lock(receiver->model, receiver->name, RF_COPY_POINT, true, &lock, err) < 0 ||
        usable_point(receiver->guest, begin, rf_json_string(begin, "lineage"), &current, err) < 0)
        return -1;
    if (receiver->incremental && !(rf_same(rf_json_string(current, "id"), rf_json_string(begin, "base")) &&
                                   json_equal(json_object_get(current, "disks"), json_object_get(begin, "disks"))))
        return rf_fail(err, RF_FAILED, "the increment does not fit the copy of %s; try again", receiver->name);
    const size_t count = rf_point_disks(begin);
    if (rf_copy_begin(receiver->model, receiver->name, receiver->incremental ? 0 : count, err) < 0)
        return -1;
    for (size_t i = 0; i < count; i++)
        if (prepare_disk(receiver, env, current, i, err) < 0)
            return -1;
    if (receiver->incremental && rf_copy_modified(receiver->model, current))
        return rf_fail(err, RF_FAILED, "the copy of %s was modified meanwhile; try again", receiver->name);
    return 0;
}

/* "bytes" is what an increment writes at most, or else all the data, of which the images have a part already. */
static int check_space(const struct receiver *receiver, struct rf_step_env *env, rf_error **err)
{
    rf_autofree char *next = rf_copy_directory(receiver->model, receiver->name, RF_COPY_NEXT);
    json_int_t bytes = rf_json_integer(receiver->begin, "bytes", 0);
    for (size_t i = 0; !receiver->incremental && bytes > 0 && i < rf_point_disks(receiver->point); i++) {
        rf_autofree char *disk = rf_copy_disk(receiver->model, receiver->name, RF_COPY_NEXT, i);
        bytes -= (json_int_t)rf_pool_taken_by(disk);
    }
    return bytes > 0 ? need_space(receiver, env, next, (uint64_t)bytes, err) : 0;
}

static int serve_disk(struct receiver *receiver, size_t index, rf_error **err)
{
    rf_autofree char *disk = rf_copy_disk(receiver->model, receiver->name, RF_COPY_NEXT, index);
    rf_autofree char *socket = rf_node_path(receiver->model, RF_COPY_RUN_DIR "/%s.%zu", receiver->name, index);
    if (rf_remove_file(socket, err) < 0 || rf_nbd_serve(socket, RF_ARGV("--format=qcow2", "--discard=unmap", disk),
                                                        NULL, &receiver->servers[index], err) < 0)
        return -1;
    receiver->nbd[index] = rf_nbd_connect(socket, "", NULL, err);
    return receiver->nbd[index] ? 0 : -1;
}

static int send_ok(const struct receiver *receiver, rf_error **err)
{
    rf_autojson json_t *reply = json_pack("{s:i}", "format", RF_COPY_FORMAT);
    return rf_stream_send_json(receiver->stream, RF_FRAME_OK, reply, err);
}

static int prepare(void *job, struct rf_step_env *env, rf_error **err)
{
    struct receiver *receiver = job;
    if (read_begin(receiver, err) < 0 || prepare_disks(receiver, env, err) < 0 || check_space(receiver, env, err) < 0)
        return -1;
    for (size_t i = 0; !receiver->damaged && i < rf_point_disks(receiver->point); i++)
        receiver->damaged = serve_disk(receiver, i, err) < 0;
    return receiver->damaged ? -1 : send_ok(receiver, err);
}

/* Zeroing a hole would allocate qcow2 tables for it. */
static int zero_range(rf_nbd *nbd, struct rf_extent range, rf_error **err)
{
    rf_autoextents struct rf_extents data = {0};
    if (rf_nbd_extents(nbd, RF_EXTENT_DATA, range, &data, err) < 0)
        return -1;
    for (size_t i = 0; i < data.count; i++)
        if (rf_nbd_zero(nbd, data.items[i].end - data.items[i].offset, data.items[i].offset, err) < 0)
            return -1;
    return 0;
}

static int check_frame(const struct receiver *receiver, const struct rf_frame *frame, rf_error **err)
{
    const uint64_t size = rf_point_size(receiver->point, frame->disk); /* 0 for a disk that was not announced */
    if (frame->type != RF_FRAME_DATA && frame->type != RF_FRAME_ZERO && frame->type != RF_FRAME_COMPARE)
        return rf_fail(err, RF_FAILED, "invalid stream: unexpected frame '%c'", frame->type);
    if (frame->offset > size || frame->length > size - frame->offset)
        return rf_fail(err, RF_FAILED, "invalid stream: a range lies outside disk %u", frame->disk + 1);
    if (frame->type == RF_FRAME_COMPARE && frame->offset % RF_BLOCK_BYTES)
        return rf_fail(err, RF_FAILED, "invalid stream: a comparison starts inside a block");
    return 0;
}

/* qemu-nbd caches the tables that map new data, so a power cut would otherwise cost a comparison all its progress. */
static int write_data(struct receiver *receiver, const struct rf_frame *frame, rf_error **err)
{
    rf_nbd *nbd = receiver->nbd[frame->disk];
    if (rf_nbd_write(nbd, receiver->buffer, frame->length, frame->offset, err) < 0)
        return -1;
    receiver->received += frame->length;
    if (receiver->incremental || rf_now() - receiver->flushed < CHECKPOINT_SECONDS)
        return 0;
    for (size_t i = 0; i <= frame->disk; i++)
        if (rf_nbd_flush(receiver->nbd[i], err) < 0)
            return -1;
    receiver->flushed = rf_now();
    return 0;
}

static int apply_frame(struct receiver *receiver, const struct rf_frame *frame, rf_error **err)
{
    if (check_frame(receiver, frame, err) < 0)
        return -1;
    rf_nbd *nbd = receiver->nbd[frame->disk];
    const struct rf_extent range = {frame->offset, frame->offset + frame->length};
    if (frame->type == RF_FRAME_COMPARE) {
        const struct rf_frame reply = {RF_FRAME_HASHES, frame->disk, frame->offset,
                                       (uint32_t)rf_hashes_size(frame->length)};
        receiver->damaged = rf_hashes_compute(nbd, range, (unsigned char *)receiver->buffer, err) < 0;
        return receiver->damaged ? -1 : rf_stream_send(receiver->stream, reply, receiver->buffer, err);
    }
    if (frame->type == RF_FRAME_ZERO) {
        receiver->damaged = zero_range(nbd, range, err) < 0;
    } else {
        if (rf_stream_payload(receiver->stream, frame, receiver->buffer, err) < 0 ||
            rf_backup_check_pool(receiver->model, err) < 0)
            return -1;
        receiver->damaged = write_data(receiver, frame, err) < 0;
    }
    return receiver->damaged ? -1 : 0;
}

static int write_disks(void *job, struct rf_step_env *env, rf_error **err)
{
    struct receiver *receiver = job;
    (void)env;
    for (struct rf_frame frame; rf_stream_next(receiver->stream, &frame, err) == 0;) {
        if (frame.type == RF_FRAME_COMMIT) {
            rf_autojson json_t *commit = rf_stream_json(receiver->stream, &frame, err);
            receiver->record = json_incref(json_object_get(commit, "record"));
            return commit ? 0 : -1;
        }
        if (apply_frame(receiver, &frame, err) < 0)
            break;
    }
    return -1;
}

/* qemu-nbd ends with its client, and writes its cached tables then. */
static bool close_disk(struct receiver *receiver, size_t index)
{
    struct rf_child *server = &receiver->servers[index];
    const bool connected = receiver->nbd[index] != NULL;
    rf_nbd_free(RF_STEAL(receiver->nbd[index]));
    const bool closed = connected && rf_child_wait(server, CLOSE_MS) && server->status == 0;
    rf_child_close(server);
    return closed;
}

static int flush(void *job, struct rf_step_env *env, rf_error **err)
{
    struct receiver *receiver = job;
    rf_autofree char *record = rf_copy_record(receiver->model, receiver->name, RF_COPY_NEXT);
    (void)env;
    for (size_t i = 0; i < rf_point_disks(receiver->point); i++) {
        receiver->damaged = true;
        if (rf_nbd_flush(receiver->nbd[i], err) < 0)
            return -1;
        if (!close_disk(receiver, i))
            return rf_fail(err, RF_FAILED, "qemu-nbd did not close disk %zu of the copy", i + 1);
        receiver->damaged = false;
    }
    return rf_record_unpack(receiver->record, record, err);
}

/* A failover holds the same lock, and may have happened while the transfer ran. */
static int switch_point(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct receiver *receiver = job;
    rf_autolock struct rf_lock lock = {0};
    if (rf_copy_lock(receiver->model, receiver->name, RF_COPY_POINT, true, &lock, err) < 0)
        return -1;
    rf_autocluster rf_cluster *cluster = rf_cluster_load(receiver->model->root, err);
    if (!cluster)
        return -1;
    if (!rf_same(rf_cluster_placement(cluster, receiver->name), receiver->guest->host))
        return rf_fail(err, RF_FAILED, "%s has left %s during the transfer", receiver->name, receiver->guest->host);
    struct rf_lineage sent = rf_lineage_named(rf_json_string(receiver->begin, "lineage"));
    sent.fork = rf_fork_of(receiver->begin);
    if (!replaces(receiver->begin) && rf_copy_retire(receiver->model, env, receiver->name, sent, err) < 0)
        return -1;
    return rf_copy_switch(receiver->model, receiver->point, err);
}

static const struct rf_stage stages[] = {
    {"receive/prepare", "Clone the copy of GUEST", prepare},
    {"receive/write", "Write the changes of GUEST", write_disks},
    {"receive/flush", "Flush the new point of GUEST", flush},
    {"receive/switch", "Switch to the new point of GUEST", switch_point},
    {0},
};

static void receiver_clear(struct receiver *receiver)
{
    json_decref(receiver->begin);
    json_decref(receiver->point);
    json_decref(receiver->record);
    free(receiver->buffer);
}

/* Only an interrupted comparison is worth its space: the next one continues from it. */
static void give_up(struct receiver *receiver, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    rf_autojson json_t *reply = json_pack("{s:o}", "error", json_string(text) ?: json_string("the transfer failed"));
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        close_disk(receiver, i);
    if (receiver->incremental || receiver->damaged || rf_backup_check_pool(receiver->model, NULL) < 0)
        rf_copy_remove(receiver->model, receiver->name, RF_COPY_NEXT, NULL);
    rf_history_end(receiver->guest, NULL, error);
    rf_stream_send_json(receiver->stream, RF_FRAME_ERROR, reply, NULL);
}

int rf_receive(const struct rf_node_guest *guest, struct rf_step_env *env, struct rf_stream *stream,
               const char *kill_at, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autoerror rf_error *error = NULL;
    RF_CLEANUP(receiver_clear)
    struct receiver receiver = {guest, guest->node, guest->asked->name, stream, .buffer = rf_alloc(RF_DATA_BYTES)};
    if (rf_copy_lock(guest->node, receiver.name, RF_COPY_TRANSFER, true, &lock, err) < 0 ||
        rf_history_begin(guest, err) < 0)
        return -1;
    if (rf_stages_run(stages, &receiver, receiver.name, env, kill_at, &error) < 0) {
        give_up(&receiver, error);
        if (err)
            *err = RF_STEAL(error);
        return -1;
    }
    rf_autojson json_t *success =
        json_pack("{s:O,s:I}", "time", json_object_get(receiver.point, "time"), "bytes", (json_int_t)receiver.received);
    rf_history_end(guest, success, NULL);
    rf_lock_release(&lock);
    return send_ok(&receiver, err);
}
