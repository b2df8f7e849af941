/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/recovery/rule.h"

#include "base/core/file.h"
#include "postinstall/guest/kept.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/recovery/local.h"

#define OTHER_DISK "it is of another disk, such as that of a deleted guest of this name"

/* Unless the guest is here and has a record, another node may have given it another disk. */
static bool may_be_its_disk(const struct rf_node_guest *guest, const char *lineage)
{
    const struct rf_lineage own = rf_lineage_of(guest);
    return !lineage || rf_same(lineage, own.id) || rf_guest_placement(guest) == RF_GUEST_LOST ||
           !rf_guest_is_local(guest);
}

static bool is_imported(const json_t *set, const char *file)
{
    struct rf_image_name image, imported;
    for (size_t i = 0; file && i < RF_GUEST_DISKS_MAX; i++) {
        const char *path = rf_candidate_disk(set, i);
        if (path &&
            (rf_same_file(path, file) || (rf_image_name_parse(path, &image) && image.kept &&
                                          rf_image_name_parse(file, &imported) && rf_same(image.stem, imported.stem))))
            return true;
    }
    return false;
}

static bool is_newer(const json_t *candidate, const struct rf_incoming *incoming)
{
    struct rf_version version = incoming->version;
    if (!version.time && rf_candidate_is_backup(candidate))
        version.time = incoming->file_time;
    if (incoming->lineage && !rf_json_is(candidate, "lineage", incoming->lineage)) /* its terms are unrelated */
        return rf_version_of(candidate).time > version.time;
    return rf_version_newer(rf_version_of(candidate), version);
}

/* Whether the candidate has writes that `incoming` lacks, and that the guest's own disks do not keep either. */
static bool would_be_lost(const json_t *candidate, const struct rf_node_guest *guest,
                          const struct rf_incoming *incoming, bool intact)
{
    const char *lineage = rf_json_string(candidate, "lineage");
    const bool failover = incoming->kind == RF_INCOMING_COPY, same = rf_same(lineage, incoming->lineage);
    const enum rf_data_state state = rf_candidate_state(candidate);
    if (state == RF_DATA_GIVEN_UP || rf_json_true(candidate, "replaced") || is_imported(candidate, incoming->file) ||
        (intact && rf_same(lineage, rf_lineage_of(guest).id)))
        return false;
    switch (rf_candidate_kind(candidate)) {
    case RF_DATA_PRESENT:
        return false;
    case RF_DATA_SHARED:
    case RF_DATA_SURVIVING:
        return !intact;
    case RF_DATA_KEPT:
        return rf_json_integer(candidate, "written", rf_version_of(candidate).time) >=
               (incoming->version.time ?: incoming->file_time);
    case RF_DATA_COPY:
        return (failover ? state != RF_DATA_DAMAGED : same || may_be_its_disk(guest, lineage)) &&
               is_newer(candidate, incoming);
    default:
        return (same || (failover && lineage && state == RF_DATA_USABLE)) && is_newer(candidate, incoming);
    }
}

static char *describe_newer(const json_t *candidate, const char *guest, const char *what, bool dated)
{
    const enum rf_data_kind kind = rf_candidate_kind(candidate);
    const bool sure = dated && kind >= RF_DATA_COPY && rf_candidate_state(candidate) == RF_DATA_USABLE;
    const char *remark = rf_json_string(candidate, "remark");
    char *text = rf_candidate_text(candidate, guest);
    rf_append(&text, sure ? " is newer than %s" : " may have writes that %s lacks", what);
    if (remark)
        rf_append(&text, " (%s: %s)", rf_json_field(candidate, "state"), remark);
    return text;
}

/* A pool counts if the guest is known to have had a disk there. */
static const char *silent_pool(const json_t *found, const struct rf_node_guest *guest, const json_t *backup_pools)
{
    const rf_profile *profile = guest->node->profile;
    const char *listed = rf_cluster_entry(guest->node->cluster, guest->asked->name).pool;
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        const char *pool = profile->storage.pools[i].name;
        if (rf_data_silent(found, "pool", pool) && (rf_same(pool, listed) || rf_json_contains(backup_pools, pool)))
            return pool;
    }
    return NULL;
}

static bool has_copy_on(const json_t *found, const char *node)
{
    const json_t *candidates = json_object_get(found, "candidates");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        if (rf_candidate_kind(candidate) == RF_DATA_COPY && (!node || rf_json_is(candidate, "node", node)))
            return true;
    }
    return false;
}

/* Deleting a guest erases the record of its standby, and a new standby has no copy at first. With `any`, every member
 * may then have the copy. */
static const char *silent_standby(const json_t *found, const struct rf_node_guest *guest, bool any)
{
    const struct rf_guest_entry entry = rf_cluster_entry(guest->node->cluster, guest->asked->name);
    const char *standby = entry.standby ?: guest->asked->replicate.to;
    if (standby && rf_data_silent(found, "node", standby) && !rf_same(standby, entry.host) &&
        !rf_same(standby, entry.former))
        return standby;
    const bool located = entry.standby ? has_copy_on(found, entry.standby) : entry.lost && has_copy_on(found, NULL);
    const char *other = rf_json_string(rf_data_silent(found, "node", NULL), "place");
    return any && standby && !located ? other : NULL;
}

static char *describe_silent(const json_t *found, const struct rf_node_guest *guest, const struct rf_incoming *incoming)
{
    const char *name = guest->asked->name, *pool = silent_pool(found, guest, incoming->pools);
    const char *standby = silent_standby(found, guest, incoming->lineage && incoming->kind != RF_INCOMING_COPY);
    if (pool)
        return rf_format("pool %s is unavailable, and may have newer disks of %s", pool, name);
    return standby ? rf_format("cannot ask %s for its copy of %s; that copy may be newer than %s", standby, name,
                               incoming->what)
                   : NULL;
}

char *rf_data_objection(const json_t *found, const struct rf_node_guest *guest, const struct rf_incoming *incoming,
                        bool intact)
{
    const json_t *candidates = json_object_get(found, "candidates");
    char *text = describe_silent(found, guest, incoming);
    bool named[2] = {text != NULL}; /* the newest disks, and the newest backup */
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        bool *done = &named[rf_candidate_is_backup(candidate)];
        if (*done || (incoming->only_copies && rf_candidate_kind(candidate) != RF_DATA_COPY) ||
            !would_be_lost(candidate, guest, incoming, intact))
            continue;
        rf_autofree char *newer = describe_newer(candidate, guest->asked->name, incoming->what,
                                                 incoming->version.time || rf_candidate_is_backup(candidate));
        rf_append(&text, "%s%s", text ? "; also, " : "", newer);
        *done = true;
    }
    return text;
}

char *rf_data_unretired(const struct rf_node_guest *guest, const struct rf_incoming *incoming)
{
    const char *name = guest->asked->name, *former = rf_cluster_entry(guest->node->cluster, name).former;
    if (!rf_cluster_member(guest->node->cluster, former))
        return NULL;
    return rf_format("%s has not yet put aside its disks from before the failover of %s, which may have writes that %s "
                     "lacks; run 'richtfest cluster sync' there",
                     former, name, incoming->what);
}

const json_t *rf_data_completion(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate)
{
    const json_t *candidates = json_object_get(found, "candidates"), *chosen = NULL;
    const struct rf_lineage own = rf_lineage_of(guest);
    const char *known = rf_json_string(candidate, "lineage");
    rf_autofree char *missing = rf_candidate_missing(candidate);
    int highest = 0;
    if (!missing && rf_candidate_kind(candidate) != RF_DATA_SURVIVING)
        return NULL;
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *backup = json_array_get(candidates, i);
        const bool same = rf_json_is(backup, "lineage", known ?: own.id);
        const int merit = 1 + 2 * same + (rf_candidate_state(backup) == RF_DATA_USABLE);
        if (rf_candidate_is_backup(backup) && rf_candidate_state(backup) <= RF_DATA_DOUBTFUL && (same || !known) &&
            merit > highest) {
            highest = merit;
            chosen = backup;
        }
    }
    return chosen;
}

/* Lower is better. What was given up is the last resort, and so is an earlier disk of a guest that has its own. */
static int rank(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate)
{
    rf_autofree char *missing = rf_candidate_missing(candidate);
    const enum rf_data_state state = rf_candidate_state(candidate);
    const bool other = *rf_lineage_of(guest).id && !may_be_its_disk(guest, rf_json_string(candidate, "lineage"));
    if (missing && !rf_data_completion(found, guest, candidate))
        return RF_DATA_DAMAGED;
    return other && state < RF_DATA_GIVEN_UP ? RF_DATA_GIVEN_UP : (int)state;
}

static const json_t *best(const json_t *found, const struct rf_node_guest *guest, bool others, bool complete)
{
    const json_t *candidates = json_object_get(found, "candidates"), *chosen = NULL;
    int lowest = RF_DATA_DAMAGED;
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        rf_autofree char *missing = rf_candidate_missing(candidate);
        const bool present = rf_candidate_kind(candidate) == RF_DATA_PRESENT;
        const int own = rank(found, guest, candidate);
        if ((others && present) || (complete && missing))
            continue;
        if (present && !missing && own == RF_DATA_USABLE) /* whatever is later has left their history */
            return candidate;
        if (own < lowest) {
            lowest = own;
            chosen = candidate;
        }
    }
    return chosen;
}

/* Disks from two times may not fit together, so a complete copy is better than a newer part. */
const json_t *rf_data_propose(const json_t *found, const struct rf_node_guest *guest, bool others)
{
    const json_t *complete = best(found, guest, others, true);
    return complete && !rf_candidate_is_backup(complete) ? complete : best(found, guest, others, false);
}

static bool is_current(const json_t *candidate)
{
    rf_autofree char *missing = rf_candidate_missing(candidate);
    return rf_candidate_kind(candidate) <= RF_DATA_SHARED && !missing &&
           rf_candidate_state(candidate) == RF_DATA_USABLE;
}

static const json_t *backup_for(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate)
{
    return rf_candidate_is_backup(candidate) ? candidate : rf_data_completion(found, guest, candidate);
}

json_t *rf_data_unknowns(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate)
{
    const struct rf_incoming incoming = {"the chosen data", .kind = RF_INCOMING_COPY,
                                         .pools = json_object_get(backup_for(found, guest, candidate), "pools")};
    if (is_current(candidate))
        return json_array();
    rf_autofree char *silent = describe_silent(found, guest, &incoming);
    const bool unlisted = rf_data_silent(found, "repository", NULL) && rf_candidate_kind(candidate) != RF_DATA_COPY;
    return json_pack("[s*,o*]", silent,
                     unlisted ? json_sprintf("the repository cannot be opened, and may have a newer backup of %s",
                                             guest->asked->name)
                              : NULL);
}

const json_t *rf_data_newer(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate,
                            const json_t *seen)
{
    const json_t *candidates = json_object_get(found, "candidates");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *other = json_array_get(candidates, i);
        const bool given_up = rank(found, guest, other) == RF_DATA_GIVEN_UP || rf_json_true(other, "replaced");
        /* The plan says that the present disks are kept. Only a repair may have been meant to save them. */
        const bool kept = rf_candidate_kind(other) == RF_DATA_PRESENT && !rf_guest_restoring(guest) &&
                          rf_candidate_state(other) != RF_DATA_DOUBTFUL;
        if (!given_up && !kept && !rf_json_contains(seen, rf_json_field(other, "id")) &&
            rf_version_newer(rf_version_of(other), rf_version_of(candidate)))
            return other;
    }
    return NULL;
}

json_t *rf_data_doubts(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate,
                       const json_t *seen)
{
    const char *missed = rf_json_string(rf_data_silent(found, "backup", NULL), "reason");
    const json_t *newer = rf_data_newer(found, guest, candidate, seen);
    json_t *doubts = json_array();
    if (is_current(candidate))
        return doubts;
    if (!seen && rank(found, guest, candidate) != RF_DATA_USABLE)
        json_array_append_new(doubts, json_sprintf("%s may not be the right data: %s", rf_json_field(candidate, "id"),
                                                   rf_json_string(candidate, "remark") ?: OTHER_DISK));
    rf_autofree char *text = newer ? describe_newer(newer, guest->asked->name, "the chosen data", true) : NULL;
    json_array_append_new(doubts, json_string(text));
    if (!seen && missed && backup_for(found, guest, candidate))
        json_array_append_new(doubts, json_string(missed));
    return doubts;
}

static bool may_be_newest(const struct rf_node_guest *guest, const json_t *set)
{
    const char *name = guest->asked->name;
    const bool has_disks =
        rf_guest_placement(guest) == RF_GUEST_HA || !rf_guest_is_local(guest) || rf_node_has_images(guest->node, name);
    return rf_cluster_entry(guest->node->cluster, name).lost || !has_disks ||
           rf_version_left_behind(rf_version_of(set), rf_lineage_of(guest).fork);
}

json_t *rf_data_irreplaceable(const rf_node_model *model)
{
    json_t *paths = json_object();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autojson json_t *sets = rf_data_surviving(guest, true);
        for (size_t i = 0; i < json_array_size(sets); i++) {
            const json_t *set = json_array_get(sets, i);
            for (size_t disk = 0; disk < rf_guest_disk_count(guest); disk++)
                if (rf_candidate_disk(set, disk) && may_be_newest(guest, set))
                    json_object_set_new(paths, rf_candidate_disk(set, disk), json_string(guest->asked->name));
        }
    }
    return paths;
}
