/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/supersede.h"

#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/guest/damage.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/recovery/local.h"

#include <string.h>

bool rf_guest_surely_here(rf_runner *runner, const struct rf_node_guest *guest)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *node;
    json_t *answer;
    if (!cluster || rf_guest_placement(guest) == RF_GUEST_LOST)
        return true;
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "version"});
    json_object_foreach(answers, node, answer)
    {
        if (rf_json_integer(rf_rpc_result(answers, node), "epoch", 0) > rf_json_integer(cluster->shared, "epoch", 0))
            return false; /* a failover raises it */
    }
    return rf_cluster_majority(cluster, answers, NULL, NULL) == 0;
}

struct rf_fork rf_guest_next_fork(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage,
                                  struct rf_fork latest, time_t from)
{
    const struct rf_lineage recorded = rf_lineage_of(guest);
    const bool was_here =
        *recorded.id && (!lineage || strcmp(lineage, recorded.id) == 0) && rf_guest_placement(guest) != RF_GUEST_LOST;
    if (was_here || !rf_guest_surely_here(runner, guest))
        return rf_fork_in_place(latest, from, time(NULL));
    return rf_fork_taken_over(latest, from, time(NULL));
}

struct rf_fork rf_guest_fork_for_copy(const struct rf_node_guest *guest, struct rf_fork latest, time_t from)
{
    const bool copied = rf_cluster_entry(guest->node->cluster, guest->asked->name).standby;
    return copied ? rf_fork_in_place(latest, from, time(NULL)) : latest;
}

static char *unfinished_live_restore(const struct rf_node_guest *guest)
{
    rf_autofree char *snapshot = rf_restoring_snapshot(guest->node, guest->asked->name);
    return snapshot
               ? rf_format("the live restore of %s has not finished, so what the guest has written since it began has "
                           "no backup, and its disks cannot be read without backup %.8s",
                           guest->asked->name, snapshot)
               : NULL;
}

static char *saved_memory(const struct rf_node_guest *guest)
{
    return rf_domain_suspended(guest->node->libvirt, guest->asked->name)
               ? rf_format(
                     "%s is suspended to disk, and its saved memory is not kept; resume it and shut it down first",
                     guest->asked->name)
               : NULL;
}

/* Those places are likely to be down when a guest needs other disks, so they cause only a warning. */
static void warn_of_silent(struct rf_step_env *env, const json_t *found, const char *name)
{
    const json_t *silent = json_object_get(found, "silent");
    for (size_t i = 0; i < json_array_size(silent); i++) {
        const json_t *entry = json_array_get(silent, i);
        if (rf_json_is(entry, "kind", "pool"))
            rf_step_note(env, "warning: pool %s is unavailable, and may have newer disks of %s",
                         rf_json_field(entry, "place"), name);
        if (rf_json_is(entry, "kind", "repository"))
            rf_step_note(env, "warning: the repository cannot be opened, and may have a newer backup of %s", name);
    }
}

static char *search_newer(struct rf_step_env *env, const struct rf_node_guest *guest,
                          const struct rf_incoming *incoming, unsigned places, bool intact)
{
    rf_autojson json_t *found = rf_data_search(env, guest, &(struct rf_search){.places = places}, NULL);
    char *newer = rf_data_objection(found, guest, incoming, intact);
    if (!newer)
        warn_of_silent(env, found, guest->asked->name);
    if (!newer && places & RF_SEARCH_BACKUPS && !incoming->version.time && guest->node->profile->backup.repository)
        rf_step_note(env, "these disks have no recorded date; 'richtfest backup list %s' may show newer data",
                     guest->asked->name);
    return newer;
}

static char *newer_data(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_incoming *incoming)
{
    const char *name = guest->asked->name, *standby = rf_cluster_entry(guest->node->cluster, name).standby;
    const bool intact = rf_guest_has_disks_of(env->runner, guest, NULL);
    if (intact && (!incoming->lineage || rf_same(incoming->lineage, rf_lineage_of(guest).id))) {
        if (standby && incoming->lineage)
            rf_step_note(
                env,
                "if the copy of %s on %s is newer than %s, it is kept; 'richtfest guest recover %s' can return to it",
                name, standby, incoming->what, name);
        return NULL;
    }
    const unsigned backups = incoming->kind == RF_INCOMING_FILE && incoming->lineage ? RF_SEARCH_BACKUPS : 0;
    return search_newer(env, guest, incoming, RF_SEARCH_POOLS | RF_SEARCH_MEMBERS | backups, intact)
               ?: rf_data_unretired(guest, incoming);
}

static int conclude(struct rf_step_env *env, const struct rf_node_guest *guest, const char *loss, bool discard_newer,
                    rf_error **err)
{
    const char *name = guest->asked->name;
    if (loss && discard_newer)
        rf_step_note(env, "going on, although %s", loss);
    if (!loss || discard_newer)
        return 0;
    rf_damage_find(guest->node, env->runner, name, NULL); /* raises the alert if that is the cause */
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s; 'richtfest guest recover %s' offers the newest data; to go on without those writes, add "
                   "--" RF_DISCARD_NEWER,
                   loss, name);
}

int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_incoming *incoming, bool discard_newer, rf_error **err)
{
    if (rf_require(guest->node, guest->asked->name, RF_DO_DISPLACE, err) < 0)
        return -1;
    rf_autofree char *loss = unfinished_live_restore(guest) ?: newer_data(env, guest, incoming) ?: saved_memory(guest);
    return conclude(env, guest, loss, discard_newer, err);
}

int rf_guest_may_rebuild(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_incoming *incoming,
                         bool discard_newer, rf_error **err)
{
    rf_autofree char *loss = search_newer(env, guest, incoming, RF_SEARCH_POOLS, false);
    if (loss && !discard_newer)
        return rf_fail(err, RF_BAD_MACHINE, "%s; run 'richtfest guest recover %s'", loss, guest->asked->name);
    return conclude(env, guest, loss, discard_newer, err);
}
