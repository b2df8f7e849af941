/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/capacity.h"

#include "base/core/memory.h"
#include "base/core/units.h"

enum { RESERVE_PART = 50 };

uint64_t rf_capacity_reserve(const rf_profile *profile, uint64_t memory)
{
    return profile->node.reserve.memory ? profile->node.reserve.memory : RF_GIB + memory / RESERVE_PART;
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
}
