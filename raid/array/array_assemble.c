/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starting an array from the members that are there, also where the power went while their number was changed. */
#include "base/run/argv.h"
#include "raid/array/array.h"
#include "raid/inventory/superblock.h"

#include <string.h>

/* The members that carry the array's superblock, borrowed and NULL-terminated, and how they go together. */
struct members {
    char *devices[RF_MEMBERS_MAX + 1];
    enum rf_md_side sides[RF_MEMBERS_MAX];
    enum rf_md_split split;
};

static struct members members_of(const struct rf_array_state *state)
{
    struct members members = {0};
    size_t count = 0;
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].content == RF_ARRAY_OURS)
            members.devices[count++] = (char *)state->members[i].device;
    members.split = rf_superblock_split(members.devices, members.sides);
    return members;
}

bool rf_array_apart(const struct rf_array_state *state)
{
    return members_of(state).split != RF_MD_ONE;
}

/* Of the members of one side. */
static int assemble(struct rf_step_env *env, const struct rf_layout_array *array, const struct members *members,
                    enum rf_md_side side, const char *const *options, rf_error **err)
{
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("mdadm", "--assemble", array->device, "--uuid", array->uuid));
    rf_argv_list(&argv, options);
    rf_argv_add(&argv, "--homehost=any");
    for (size_t i = 0; members->devices[i]; i++)
        if (members->sides[i] == side)
            rf_argv_add(&argv, members->devices[i]);
    return rf_argv_run(env->runner, &argv, 0, err);
}

/*
 * md moves nothing before every member has the reshape written down, so the old number is still true. mdadm(8) has --invalid-backup for what is done
 * without a backup file; together they only strike the reshape out of the superblocks that are named (update_super1 in its super1.c). It then tries to
 * start the array from these alone, which may be too few: what counts is what the superblocks say afterwards.
 */
static void take_back(struct rf_step_env *env, const struct rf_layout_array *array, const struct members *members)
{
    assemble(env, array, members, RF_MD_NEWEST, RF_ARGV("--update=revert-reshape", "--invalid-backup"), NULL);
    rf_run_argv(env->runner, RF_ARGV("mdadm", "--stop", array->device), NULL);
}

/*
 * The kernel takes members that are one event apart, whatever number they say, and goes by the newest; only mdadm does not. But it compares no more where the array
 * is begun already (`Merging with already-assembled` in its Assemble.c). The newest may start it by themselves; then there is nothing to merge, and the others are added,
 * as those are that were out for longer. --config: without it the live system's own, `AUTO -all`, forbids it for arrays that it does not name (image/data/root).
 */
static int merge(struct rf_step_env *env, const struct rf_layout_array *array, const struct members *members,
                 rf_error **err)
{
    for (size_t i = 0; members->devices[i]; i++)
        if (members->sides[i] == RF_MD_NEWEST &&
            rf_run_argv(env->runner, RF_ARGV("mdadm", "--incremental", "--config=partitions", members->devices[i]),
                        err) < 0)
            return -1;
    assemble(env, array, members, RF_MD_CUT_OFF, RF_ARGV("--run"), NULL);
    return rf_run_argv(env->runner, RF_ARGV("mdadm", "--run", array->device), err);
}

int rf_array_start(struct rf_step_env *env, const struct rf_layout_array *array, const struct rf_array_state *state,
                   rf_error **err)
{
    struct members members = members_of(state);
    if (members.split == RF_MD_UNDO) {
        take_back(env, array, &members);
        members = members_of(state);
    }
    if (members.split == RF_MD_UNDO)
        return rf_fail(err, RF_FAILED,
                       "power failed while the array was growing: its members disagree on the member count, and mdadm "
                       "could not revert the reshape. No data was moved; leave all disks connected, do not write to "
                       "them, and inspect each with `mdadm --examine`");
    if (members.split == RF_MD_APART)
        return merge(env, array, &members, err);
    return assemble(env, array, &members, RF_MD_NEWEST, RF_ARGV("--run"), err);
}
