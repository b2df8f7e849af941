/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/grow.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

enum { SECONDS = 120, NOTHING_TO_GROW = 1 };

/* As image/rootfs/guest_disk.c lays a guest's disk out: the root is the third partition and the last, with ext4. */
#define DISK "/dev/vda"
#define PARTITION "3"

int rf_grow_remember(const struct rf_node_guest *guest, uint64_t bytes, rf_error **err)
{
    rf_autofree char *text = rf_format("%" PRIu64 "\n", bytes);
    return rf_record_write(rf_guest_record(guest, RF_REC_GROWN), text, err);
}

int rf_grow_forget(const struct rf_node_guest *guest, rf_error **err)
{
    return rf_record_remove(rf_guest_record(guest, RF_REC_GROWN), err);
}

static enum rf_probe grow_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const struct rf_node_guest *guest = arg;
    rf_autofree char *known = rf_record_line(rf_guest_record(guest, RF_REC_GROWN));
    return known && strtoull(known, NULL, 10) >= guest->disk ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* 1 as wanted, 0 not, -1 nobody could say. */
static int in_guest(rf_agent *agent, json_t *argv, int also_fine, char **ret_words)
{
    rf_autojson json_t *words = argv;
    rf_autoagentresult struct rf_agent_result result = {0};
    rf_error *why = NULL;
    if (rf_agent_exec(agent, words, NULL, SECONDS, &result, &why) < 0) {
        rf_probe_error(why, ret_words);
        return -1;
    }
    if (result.status == 0 || result.status == also_fine)
        return 1;
    rf_autofree char *line = rf_probe_last_line(*result.err ? result.err : result.out);
    *ret_words = rf_format("%s: %s", json_string_value(json_array_get(words, 0)), line);
    return 0;
}

/* growpart(1) ends with 1 where the partition has all of the disk already, as after a kill between both. */
int rf_grow_ask(rf_agent *agent, char **ret_words)
{
    const int grown =
        in_guest(agent, json_pack("[s,s,s]", "/usr/bin/growpart", DISK, PARTITION), NOTHING_TO_GROW, ret_words);
    return grown == 1 ? in_guest(agent, json_pack("[s,s]", "/usr/sbin/resize2fs", DISK PARTITION), 0, ret_words)
                      : grown;
}

/* A guest that has answered no would answer so again; one that could not be asked is asked by the next run. */
static int grow_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autofree char *words = NULL;
    const int taken = rf_grow_ask(agent, &words);
    if (taken <= 0)
        rf_step_note(env, "the disk of %s was grown, but the guest did not grow its file system%s: %s",
                     guest->asked->name, taken < 0 ? " (the next run retries)" : "", words);
    return taken < 0 ? 0 : rf_grow_remember(guest, guest->disk, err);
}

/* apply has said what there is to say; a guest that could not be asked keeps its work. */
static int grow_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)arg;
    (void)err;
    return 0;
}

const struct rf_step_ops rf_step_grow = {"grow", grow_probe, grow_apply, grow_verify};
