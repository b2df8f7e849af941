/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves a guest that is off, or is shut down for it, by copying its disk images with all snapshots. */
#include "base/core/digest.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/move/source.h"
#include "postinstall/move/transfer.h"
#include "postinstall/storage/image.h"

#include <pthread.h>
#include <string.h>

enum { VERIFY_SECONDS = 24 * 3600 };

struct checksum {
    struct rf_move *move;
    size_t index;
    uint64_t size;
    json_t *remote;
    rf_error *error;
};

static void *ask_checksum(void *data)
{
    struct checksum *checksum = data;
    rf_move_call(checksum->move, "move-checksum",
                 json_pack("{s:i,s:I}", "disk", (int)checksum->index, "length", (json_int_t)checksum->size),
                 VERIFY_SECONDS, &checksum->remote, &checksum->error);
    return NULL;
}

static void report(void *data, uint64_t done)
{
    const struct checksum *checksum = data;
    rf_step_progress(checksum->move->env, done, checksum->size, "bytes");
}

/* Both nodes read at once, because the guest is down meanwhile. */
static int verify_disk(struct rf_move *move, size_t index, rf_error **err)
{
    char own[RF_SHA256_HEX];
    pthread_t thread;
    rf_autofree char *disk = rf_move_disk(move, index);
    struct checksum checksum = {.move = move, .index = index};
    if (rf_image_length(disk, &checksum.size, err) < 0)
        return -1;
    const int failure = pthread_create(&thread, NULL, ask_checksum, &checksum);
    if (failure)
        return rf_fail_errno(err, RF_FAILED, failure, "cannot start a thread");
    const int outcome = rf_sha256_head(disk, checksum.size, own, report, &checksum, err);
    pthread_join(thread, NULL);
    rf_autojson json_t *remote = checksum.remote;
    rf_autoerror rf_error *error = checksum.error;
    rf_autofree char *why = rf_error_text(error);
    const char *copy = rf_json_string(remote, "sha256");
    if (outcome < 0)
        return -1;
    if (!copy || strcmp(copy, own) != 0)
        return rf_fail(err, RF_FAILED, "%s",
                       why ? why : "the copy differs from the original; check the target's disks");
    return rf_move_proceed(move, err);
}

static int verify(struct rf_move *move, rf_error **err)
{
    for (size_t i = 0; i < rf_move_disk_count(move->journal); i++)
        if (verify_disk(move, i, err) < 0)
            return -1;
    return 0;
}

static const struct rf_move_stage stages[] = {
    {"shutdown", "Make sure that GUEST is shut down", rf_source_shut_down},
    {"prepare", "Create the disks of GUEST on NODE", rf_source_prepare},
    {"transfer", "Copy the disks of GUEST with their snapshots", rf_transfer_send},
    {"verify", "Verify the copy on NODE", verify},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Record NODE as the host of GUEST", rf_source_commit},
    {"clean", "Delete the old disks of GUEST", rf_source_clean},
    {0},
};

const struct rf_move_ops rf_move_offline = {.kind = "offline", .stages = stages};
