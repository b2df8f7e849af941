/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a guest's console and disk tell of one whose agent does not answer: that it still gets on, or that it stands still and says nothing at all. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#include <sys/types.h>
#include <time.h>

/* A booting system writes to its console every few seconds, also while it waits for something (systemd counts the seconds of a job that it
 * waits for). Measured: at most 40 s between two lines on an emulated node. */
enum { RF_SILENCE_SECONDS = 180 };

/* What says the same for ever (a kernel that panics and starts again, a job that systemd waits for without end) is given up after so many times
 * its patience. */
enum { RF_SILENCE_FACTOR = 3 };

/* What was heard so far; starts as {0}. */
struct rf_silence {
    off_t heard;             /* bytes in the console's log */
    struct timespec written; /* when its disk was last written to */
    uint64_t taken;          /* the space of its disk, because writing to a volume changes no time */
    double since;            /* when that became so, as rf_now(); 0: not listened yet */
    double begun;            /* when it was listened to first */
    bool woken;              /* reset once already */
};

/* Is the time up for a guest whose agent has not answered until `now` (as rf_now())? It has `seconds` from the last time that its console grew or its disk was written to: one
 * that boots slowly, on a busy node, is not given up in the middle of it. RF_SILENCE_FACTOR times that in all. Does not block. */
bool rf_silence_too_long(struct rf_silence *silence, const struct rf_node_guest *guest, double seconds, double now);

/* To be called while the guest's agent does not answer, `now` as rf_now(). Where a guest that never was healthy has not written to its
 * console, nor to its disk, for RF_SILENCE_SECONDS it is reset, once, as by its reset button, which is told as progress of env's step: its disk is as after
 * a power cut, and its seeding goes on from there. A guest that was settled is never reset: it may be working without an agent.
 * 1 it was reset, 0 not; -1 and *err where libvirt refuses. Does not block. */
int rf_silence_break(struct rf_silence *silence, struct rf_step_env *env, const struct rf_node_guest *guest, double now,
                     rf_error **err);
