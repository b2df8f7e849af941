/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What mdadm's monitor says of the node's arrays, as an event of ours (mdadm(8), "MONITOR MODE"). */
#pragma once

#include "base/run/event.h"

/* Behind a message that a person can look after. */
#define RF_MD_HINT " (`richtfest status`)"

/* What mdadm calls its program with, and what is known besides. */
struct rf_md_news {
    const char *event;     /* "Fail" */
    const char *array;     /* "data": the name that the node gave it */
    const char *component; /* "sdc4", with the disk's identity where that is known; or NULL */
    unsigned missing;      /* members that the profile leaves out on purpose */
    unsigned lacking;      /* members that it runs without now, these too */
    bool gone;             /* that it does not run any more is the last that was said of it */
    bool compared;         /* what md did last was to compare its members ("check"), and not to fill or mend one */
};

/* Is it true now? mdadm's monitor says "DeviceDisappeared" of each array of mdadm.conf(5) that is not there when it looks first. udev starts it with the
 * first array, at a node's start the system's, and the other one comes up beside it. Blocks until that one runs (false: nothing to report), for
 * `seconds` at most. Any other event is believed. */
bool rf_md_event_holds(const char *sysroot, const struct rf_md_news *news, unsigned seconds);

/* An event of step "md/ARRAY": failed where something is lost, progress with a percentage while an array is rebuilt, done when it is whole
 * again, or runs again. `ret_event` points into `ret_step`, `ret_title` and `ret_message`, which the caller frees. False: that it says nothing to anybody
 * (an array was started, and nobody was told that it was gone); nothing is filled. Pure. */
bool rf_md_event(const struct rf_md_news *news, struct rf_event *ret_event, char **ret_step, char **ret_title,
                 char **ret_message);

/* "sdc4 (serial S3Z1)" for "/dev/sdc4": the partition, and by what a person finds its disk. From /sys below `sysroot`; opens no device,
 * because this one may be failing. The caller frees it. */
char *rf_md_component(const char *sysroot, const char *device);
