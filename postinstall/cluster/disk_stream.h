/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What moves and replication share when they send disks to a member: the SSH connection and the rate limit. */
#pragma once

#include "base/run/child.h"

#include <stdint.h>

/* Starts the stream verb `words` (NULL-terminated) on `member`. ret_ssh->in is a pipe, and so is ret_ssh->out if the
 * verb `replies`. From then on, writing to a broken pipe fails instead of ending the process. */
int rf_disk_stream_open(const char *member, const char *const *words, bool replies, struct rf_child *ret_ssh,
                        rf_error **err);

/* Fails with the reason why the stream broke: the member's own error, or else what ssh has printed. */
int rf_disk_stream_fail(const char *member, struct rf_child *ssh, rf_error **err);

/* Set the first two; `free_at` starts as zero. */
struct rf_pacer {
    int (*proceed)(void *data, rf_error **err); /* asked before and while waiting; a failure ends the wait */
    void *data;
    double free_at;
};

/* Waits until `bytes`, just sent, are within `rate` bytes per second (0: unlimited). A stall earns no long burst. */
int rf_pacer_wait(struct rf_pacer *pacer, uint64_t bytes, uint64_t rate, rf_error **err);
