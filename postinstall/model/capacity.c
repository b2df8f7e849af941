/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/capacity.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/replica.h"

#include <string.h>

enum { RESERVE_PART = 50, ZFS_CACHE_GIB = 2, CEPH_MONITOR_GIB = 2, CEPH_OSD_GIB = 4 };

static uint64_t for_pools(const rf_profile *profile)
{
    const struct rf_pool *ceph = rf_profile_own_ceph(profile);
    unsigned cache = 0;
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        cache = profile->storage.pools[i].kind == RF_POOL_ZFS ? ZFS_CACHE_GIB : cache;
    return RF_GIB * (cache + (ceph ? CEPH_MONITOR_GIB + CEPH_OSD_GIB * ceph->count : 0));
}

uint64_t rf_capacity_reserve(const rf_profile *profile, uint64_t memory)
{
    return profile->node.reserve.memory ? profile->node.reserve.memory
                                        : RF_GIB + memory / RESERVE_PART + for_pools(profile);
}

uint64_t rf_capacity_room(const rf_profile *profile, uint64_t memory)
{
    uint64_t reserve = rf_capacity_reserve(profile, memory);
    return memory > reserve ? memory - reserve : 0;
}

static uint64_t needs(const struct rf_node_guest *guest)
{
    return guest->memory + RF_GUEST_OVERHEAD;
}

/* `has`: of which machine that is said, and how much it has. */
static void check_memory(const rf_node_model *model, uint64_t memory, const char *has, rf_problems *problems)
{
    uint64_t sum = 0, room = rf_capacity_room(model->profile, memory);
    rf_autofree char *each = NULL;
    for (size_t i = 0; i < model->guests_count; i++) {
        if (!rf_guest_is_local(&model->guests[i]))
            continue;
        rf_autofree char *own = rf_size_text_binary(model->guests[i].memory);
        sum += needs(&model->guests[i]);
        rf_append(&each, "%s%s %s", each ? ", " : "", model->guests[i].asked->name, own);
    }
    if (sum <= room)
        return;
    rf_autofree char *together = rf_size_text_binary(sum),
                     *kept = rf_size_text_binary(rf_capacity_reserve(model->profile, memory)),
                     *more = rf_size_text_binary(sum - room);
    rf_profile_problem(model->profile, problems, "guests",
                       "the guests need %s of memory in total (%s, plus 128 MiB of overhead each); %s, of which the "
                       "node reserves %s (node.reserve.memory): %s too much",
                       together, each, has, kept, more);
}

static void check_cores(const rf_node_model *model, unsigned cores, const char *has, rf_problems *problems)
{
    const rf_profile *profile = model->profile;
    unsigned sum = 0, own = cores > profile->node.reserve.cores ? cores - profile->node.reserve.cores : 0;
    for (size_t i = 0; i < model->guests_count; i++)
        sum += rf_guest_is_local(&model->guests[i]) ? model->guests[i].cores : 0;
    if (sum > own * profile->node.overcommit)
        rf_profile_problem(
            profile, problems, "guests",
            "the guests have %u virtual CPUs in total; %s %u, of which the node reserves %u (node.reserve.cores), and "
            "each remaining core may be allocated %u times (node.overcommit): at most %u",
            sum, has, cores, profile->node.reserve.cores, profile->node.overcommit, own * profile->node.overcommit);
}

/* Until the replicas exist, only a pair leaves no doubt about the second node. */
static bool fails_over_to(const struct rf_node_guest *guest, const char *node)
{
    struct rf_replica replica;
    if (!guest->asked->ha)
        return false;
    if (rf_replica_find(guest->node->cluster, guest->asked->name, &replica) && !replica.pool)
        return rf_replica_peer(&replica, node) != NULL;
    return guest->node->profile->cluster.nodes_count == 2;
}

static void check_takeover(const rf_node_model *model, const char *node, const char *failed, uint64_t memory,
                           rf_problems *warnings)
{
    uint64_t own = 0, taken = 0;
    const uint64_t room = rf_capacity_room(model->profile, memory);
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        if (guest->host && strcmp(guest->host, node) == 0) {
            own += needs(guest);
        } else if (guest->host && strcmp(guest->host, failed) == 0 && fails_over_to(guest, node)) {
            taken += needs(guest);
            rf_append(&names, "%s%s", names ? ", " : "", guest->asked->name);
        }
    }
    if (!taken || own + taken <= room)
        return;
    rf_autofree char *sum = rf_size_text_binary_versus(own + taken, room),
                     *left = rf_size_text_binary_versus(room, own + taken), *total = rf_size_text_binary(memory);
    rf_profile_problem(model->profile, warnings, "guests",
                       "if %s fails, %s needs %s of memory for its own guests and %s, but a node with %s has only %s "
                       "for guests; reduce the guests' memory, or remove `ha` from some",
                       failed, node, sum, names, total, left);
}

void rf_capacity_check_failover(const rf_node_model *model, const char *node, uint64_t memory, rf_problems *warnings)
{
    const rf_profile *profile = model->profile;
    for (size_t i = 0; memory && i < profile->cluster.nodes_count; i++)
        check_takeover(model, node, profile->cluster.nodes[i].id, memory, warnings);
}

void rf_capacity_check(const rf_node_model *model, uint64_t memory, unsigned cores, rf_problems *problems)
{
    if (model->guests_count == 0)
        return;
    rf_autofree char *size = rf_size_text_binary(memory), *has = rf_format("this machine has %s", size);
    check_memory(model, memory, has, problems);
    check_cores(model, cores, "this machine has", problems);
}

void rf_capacity_check_required(const rf_node_model *model, rf_problems *problems)
{
    const uint64_t memory = model->profile->requires.memory;
    const unsigned cores = model->profile->requires.cores;
    rf_autofree char *written = rf_size_text(memory), *size = rf_size_text_binary(memory);
    rf_autofree char *has = rf_format("requires.memory guarantees only %s (%s)", written, size);
    if (model->guests_count && memory)
        check_memory(model, memory, has, problems);
    if (model->guests_count && cores)
        check_cores(model, cores, "requires.cores guarantees only", problems);
    for (size_t i = 0; i < model->profile->cluster.nodes_count; i++)
        rf_capacity_check_failover(model, model->profile->cluster.nodes[i].id, memory, problems);
}
