/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/move.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/disks.h"
#include "postinstall/move/source.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/image.h"
#include "postinstall/replication/record.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/send.h"

/* The copy keeps its own names, so it stays whole if the move is undone. */
int rf_target_adopt_copy(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    (void)ret_result;
    if (!rf_same(rf_json_string(args, "id"), rf_move_text(move, "id")) || !move->journal ||
        rf_move_flag(move, "arrived"))
        return rf_fail(err, RF_FAILED, "this move of %s is not prepared", move->name);
    if (rf_copy_lock(move->model, move->name, RF_COPY_POINT, true, &lock, err) < 0)
        return -1;
    rf_autojson json_t *point = rf_copy_point(move->model, move->name, err);
    if (!point)
        return -1;
    if (!rf_same(rf_json_string(point, "id"), rf_json_string(args, "point")) || rf_copy_modified(move->model, point))
        return rf_fail(err, RF_FAILED, "the copy of %s lacks the last increment", move->name);
    rf_autofree char *bitmap = rf_point_bitmap(point), *pool = rf_node_path(move->model, RF_POOL_DIR);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(move->model, move->name);
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *copy = rf_copy_disk(move->model, move->name, RF_COPY_CURRENT, i);
        if (rf_run_argv(move->env->runner, RF_ARGV("qemu-img", "bitmap", "--add", "-f", "qcow2", copy, bitmap), err) <
                0 ||
            rf_image_link(copy, disks.items[i].image, err) < 0)
            return -1;
    }
    return rf_copy_accept_changes(move->model, point, err) < 0 ? -1 : rf_directory_flush(pool, err);
}

static json_t *send_point(const struct rf_move *move, rf_error **err)
{
    const bool limited = move->request->bandwidth != move->model->profile->cluster.bandwidth; /* by --bandwidth */
    const struct rf_send_options options = {
        .moving = true, .bandwidth = limited ? move->request->bandwidth : 0, .cancelled = move->cancelled};

    return rf_send(rf_node_guest_named(move->model, move->name), move->env, &options, err);
}

static int catch_up(struct rf_move *move, rf_error **err)
{
    rf_autojson json_t *sent = rf_move_flag(move, "running") ? send_point(move, err) : json_object();
    return sent ? 0 : -1;
}

/* While the guest is still defined here. The links become a copy only once it has arrived on the target. */
static int stage_own_copy(const struct rf_move *move, const json_t *point)
{
    rf_autojson json_t *former = rf_copy_held(move->model, move->name); /* of another lineage */
    rf_autojson json_t *record = rf_record_pack(rf_node_guest_named(move->model, move->name), NULL);
    rf_autofree char *directory = rf_copy_record(move->model, move->name, RF_COPY_NEXT);
    if (former || !record || rf_copy_begin(move->model, move->name, 0, NULL) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(move->model, move->name);
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *next = rf_copy_disk(move->model, move->name, RF_COPY_NEXT, i);
        if (rf_image_link(disks.items[i].image, next, NULL) < 0)
            return -1;
    }
    return rf_record_unpack(record, directory, NULL);
}

static int transfer(struct rf_move *move, rf_error **err)
{
    rf_autojson json_t *sent = send_point(move, err);
    json_t *point = json_object_get(sent, "point");
    if (!sent || rf_move_call(move, "copy-adopt", json_pack("{s:s}", "point", rf_json_string(point, "id")),
                              RF_MOVE_CALL_SECONDS, NULL, err) < 0)
        return -1;
    json_object_update_new(
        point, json_pack("{s:s,s:O}", "source", rf_move_text(move, "to"), "time", json_object_get(sent, "time")));
    if (stage_own_copy(move, point) == 0)
        json_object_set(move->journal, "point", point);
    return rf_move_proceed(move, err);
}

/* Without it, the first transfer in the other direction sends everything. That is no reason to fail the move. */
static int retain(struct rf_move *move, rf_error **err)
{
    const json_t *point = json_object_get(move->journal, "point");
    rf_autolock struct rf_lock writing = {0}, reading = {0};
    (void)err;
    if (!point || rf_copy_lock(move->model, move->name, RF_COPY_TRANSFER, false, &writing, NULL) <= 0 ||
        rf_copy_lock(move->model, move->name, RF_COPY_POINT, true, &reading, NULL) < 0 ||
        rf_copy_switch(move->model, point, NULL) < 0)
        rf_step_note(move->env, "the former disks of %s cannot serve as its copy; the next transfer sends all data",
                     move->name);
    return 0;
}

static int swap_roles(const struct rf_move *move, const char *host, rf_error **err)
{
    const char *from = rf_move_text(move, "from");
    rf_autojson json_t *patch = json_pack("{s:{s:{s:s}}}", "guests", move->name, "standby", from);
    if (rf_same(host, from) || !rf_move_intended(move))
        return 0;
    return rf_cluster_update(move->cluster, move->env->runner,
                             &(struct rf_cluster_update){.patch = patch, .minority = true}, err);
}

static const struct rf_move_stage stages[] = {
    {"catch-up", "Update the copy of GUEST on NODE", catch_up},
    {"shutdown", "Make sure that GUEST is shut down", rf_source_shut_down},
    {"prepare", "Prepare NODE for GUEST", rf_source_prepare},
    {"transfer", "Send the last increment of GUEST", transfer},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"retain", "Keep the former disks of GUEST as its copy", retain},
    {"commit", "Record NODE as the host of GUEST", rf_source_commit},
    {"clean", "Close the move of GUEST", rf_source_clean},
    {0},
};

const struct rf_move_ops rf_move_increment = {.kind = "increment",
                                              .seeded = true,
                                              .stages = stages,
                                              .finish = swap_roles};
