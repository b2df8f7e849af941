/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Steps: grow the data partitions and their array into enlarged disks. raid/volume/step_grow.c continues from there. */
#include "base/core/units.h"
#include "base/run/argv.h"
#include "raid/array/array.h"
#include "raid/disk/gpt.h"
#include "raid/disk/level.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/steps.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

/* A shallow copy of the disk's layout as it is after growing. */
static struct rf_layout_disk grown_layout(const struct rf_layout_disk *layout)
{
    struct rf_layout_disk grown = *layout;
    if (grown.parts[RF_PART_DATA].size < layout->data_target)
        grown.parts[RF_PART_DATA].size = layout->data_target;
    return grown;
}

static enum rf_probe partition_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_layout_disk grown = grown_layout(arg);
    rf_autodisk struct rf_disk disk = {0};
    rf_autofd int fd = -1;
    if (rf_disk_open(&grown, O_RDONLY, &fd, &disk, err) < 0)
        return RF_PROBE_ERROR;
    const bool written = rf_layout_disk_done(&grown, &disk) && !rf_gpt_is_staged(fd, &grown);
    return written && rf_kernel_table_is(disk.name, &grown) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int partition_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_layout_disk grown = grown_layout(arg);
    const struct rf_layout_part *data = &grown.parts[RF_PART_DATA];
    rf_autodisk struct rf_disk disk = {0};
    rf_autofd int fd = -1;
    if (rf_disk_open(&grown, O_RDWR, &fd, &disk, err) < 0)
        return -1;
    if (!rf_layout_disk_done(arg, &disk) && !rf_layout_disk_done(&grown, &disk))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the partitions of %s have changed since the plan was made; run the command again", disk.path);
    if (flock(fd, LOCK_EX) < 0) /* keeps udev from probing meanwhile */
        return rf_fail_errno(err, RF_FAILED, errno, "cannot lock %s", disk.path);
    if (rf_gpt_extend(fd, &grown, data->size, err) < 0 || rf_kernel_table_resize(fd, data, err) < 0)
        return rf_wrap(err, "%s", disk.path);
    return 0;
}

/* Why md cannot grow the array now, or NULL. A member that is out would be left behind at the old size. */
static const char *reason_to_wait(const struct rf_array_state *state)
{
    if (state->action && strcmp(state->action, "idle") != 0)
        return state->action;
    return rf_sys_number("", 0, "/sys/block/%s/md/degraded", state->name) ? "degraded" : NULL;
}

static enum rf_probe array_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_array *array = arg;
    rf_autoarraystate struct rf_array_state state = {0};
    if (rf_array_look("", array, &state, err) < 0)
        return RF_PROBE_ERROR;
    if (!state.running) {
        rf_fail(err, RF_FAILED, "array %s is not running; see `richtfest status`", array->name);
        return RF_PROBE_ERROR;
    }
    const uint64_t used = rf_sys_number("", 0, "/sys/block/%s/md/component_size", state.name) * RF_KIB;
    if (used + RF_LAYOUT_MEMBER_SLACK >= array->disks[0].data_target)
        return RF_PROBE_DONE;
    const char *reason = reason_to_wait(&state);
    if (!reason)
        return RF_PROBE_TODO;
    /* Not a failure: a resync or the monthly check takes hours, and the node is healthy meanwhile. */
    rf_step_note(env, "array %s cannot grow now (%s); run `richtfest apply --node` when it is in sync", array->name,
                 reason);
    return RF_PROBE_DONE;
}

/* As at creation, mirrors need no resync of space that was never written; parity does. */
static int array_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_array *array = arg;
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("mdadm", "--grow", array->device, "--size=max"));
    if (rf_level_row(array->level)->assume_clean)
        rf_argv_add(&argv, "--assume-clean");
    return rf_argv_run(env->runner, &argv, 0, err);
}

const struct rf_step_ops rf_step_grow_partition = {.name = "grow-partition",
                                                   .probe = partition_probe,
                                                   .apply = partition_apply};
const struct rf_step_ops rf_step_grow_array = {.name = "grow-array", .probe = array_probe, .apply = array_apply};
