/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/sharing/follow.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/move_journal.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <glob.h>
#include <string.h>

static bool same(const char *left, const char *right)
{
    return strcmp(left ?: "", right ?: "") == 0;
}

static bool has(const rf_cluster *cluster, const char *name, const char *key)
{
    return json_object_get(rf_cluster_guest(cluster, name), key) != NULL;
}

bool rf_sharing_is_hosted(const rf_cluster *cluster, const char *name)
{
    return same(rf_cluster_placement(cluster, name), cluster->self->id) && !has(cluster, name, "move");
}

/* `pool` may be NULL. */
static int announce(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *pool, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:{s:s?}}}", "guests", name, "pool", pool);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s}}}", "guests", name, "node", cluster->self->id);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return same(rf_cluster_entry(cluster, name).pool, pool) ? 0 : rf_cluster_update(cluster, runner, &update, err);
}

/* Returns 1 if the pool lists the guest's present disks, and 0 if they cannot be listed now. The claim is taken only
 * for a change, because it would refuse a start with virsh. */
static int update_record(const struct rf_node_guest *guest, const char *pool, bool claimed, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autolock struct rf_lock claim = {0};
    rf_autofree char *binding = rf_owner_binding(name);
    rf_autojson json_t *stored = rf_owner_load(pool, name, err);
    rf_autojson json_t *wanted = stored ? rf_owner_describe(guest, pool) : NULL;
    if (!wanted || rf_guest_restoring(guest))
        return stored ? 0 : -1;
    if (json_equal(stored, wanted) && same(binding, pool))
        return 1;
    if (claimed)
        return rf_owner_publish(pool, name, wanted, err) < 0 ? -1 : 1;
    return rf_guest_claim_try(guest->node, name, RF_OP_APPLY, &claim, NULL) > 0 ? update_record(guest, pool, true, err)
                                                                                : 0;
}

static int publish(const struct rf_node_guest *guest, rf_runner *runner, bool claimed, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    rf_autofree char *pool = rf_location_shared(model->root, name);
    if (!model->cluster || (!pool && !rf_record_exists(rf_record(model->root, RF_REC_BINDING, name)) &&
                            !rf_cluster_entry(model->cluster, name).pool))
        return 0;
    rf_autocluster rf_cluster *cluster = rf_cluster_load(model->root, err);
    if (!cluster || !rf_sharing_is_hosted(cluster, name) || has(cluster, name, "lost") ||
        !rf_cluster_confirmed(cluster))
        return cluster ? 0 : -1;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (!pool && rf_image_reachable(disks.items[0].image))
        return rf_record_remove(rf_record(model->root, RF_REC_BINDING, name), err) < 0
                   ? -1
                   : announce(cluster, runner, name, NULL, err);
    if (!pool || !rf_guest_settled(guest) || !rf_definition_has_uuid(model->libvirt, name, guest->uuid))
        return 0;
    const int listed = update_record(guest, pool, claimed, err);
    if (listed <= 0)
        return listed;
    if (rf_definition_save(model->libvirt, model->root, name, err) < 0 || rf_cluster_share(cluster, runner, err) < 0)
        return -1;
    return announce(cluster, runner, name, pool, err);
}

int rf_sharing_publish(const struct rf_node_guest *guest, rf_runner *runner, rf_error **err)
{
    return publish(guest, runner, true, err);
}

/* The leader of two nodes may be their survivor, and must be able to repair a guest. */
static bool can_distribute(const rf_cluster *cluster, const json_t *answers)
{
    if (cluster->leader != cluster->self)
        return cluster->leader && rf_rpc_result(answers, cluster->leader->id);
    for (size_t i = 0; i < cluster->members_count; i++)
        if (rf_rpc_result(answers, cluster->members[i].id))
            return true;
    return cluster->members_count <= 2;
}

int rf_sharing_require_leader(const rf_node_model *model, const char *name, const char *pool, rf_error **err)
{
    rf_autofree char *present = rf_location_of(model->root, name, 0);
    rf_autojson json_t *record = rf_pool_load(model->root, pool ?: present), *answers = NULL;
    if (!model->cluster || !rf_pool_shared(record))
        return 0;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster =
        rf_cluster_sync(model->cluster, runner, &answers, err) < 0 ? NULL : rf_cluster_load(model->root, err);
    if (!cluster || can_distribute(cluster, answers))
        return cluster ? 0 : -1;
    return rf_fail(
        err, RF_FAILED, "%s is unchanged: %s, so a failover would miss the change; see " RF_DOCS "/how-to/cluster.md",
        name, cluster->leader == cluster->self ? "no other member answers" : "the cluster's leader does not answer");
}

int rf_sharing_require_portable(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_node_require_images(model, name, err) < 0 || rf_overlay_refuse_deleted(model, name, err) < 0 ||
        rf_disk_deletion_refuse(model, name, err) < 0)
        return -1;
    return rf_migration_check_disks(model->libvirt, name, &disks, false, NULL, err);
}

static bool is_changing(const struct rf_node_guest *guest)
{
    rf_autofree char *mover = rf_claim_holder(guest->node, guest->asked->name, RF_OP_MOVE);
    return mover || rf_record_exists(rf_record(guest->node->root, RF_REC_POOL_MOVE, guest->asked->name)) ||
           rf_guest_restoring(guest) || !rf_guest_settled(guest);
}

int rf_sharing_require_together(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *shared = rf_location_shared(guest->node->root, name);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; shared && i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *pool = rf_pool_of_path(disks.items[i].image);
        if (!same(pool, shared) && rf_image_reachable(disks.items[i].image) && !is_changing(guest))
            return rf_fail(err, RF_FAILED,
                           "%s has disks in both the shared pool %s and pool %s; complete or undo their move with "
                           "'richtfest guest move %s --pool POOL'",
                           name, shared, pool, name);
    }
    return 0;
}

int rf_sharing_check_pool(const struct rf_node_guest *guest, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    if (!rf_profile_guest_shared(model->profile, guest->asked))
        return 0;
    rf_autofree char *shared = rf_location_shared(model->root, name), *pool = rf_location_of(model->root, name, 0);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (shared || !rf_image_reachable(disks.items[0].image) || is_changing(guest))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s is in this node's pool %s; run 'richtfest guest move %s --pool %s', or change its `pool`", name,
                   pool, name, rf_profile_disk_pool(guest->asked, 0));
}

/* NULL unless the guest is here and at rest, and its record can be read. */
static json_t *settled_record(const struct rf_node_guest *guest)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name, *pool = cluster ? rf_cluster_entry(cluster, name).pool : NULL;
    const bool here =
        pool && rf_sharing_is_hosted(cluster, name) && (!has(cluster, name, "ha") || rf_domain_process(name));
    return here && !is_changing(guest) ? rf_owner_load(pool, name, NULL) : NULL;
}

int rf_sharing_check_owner(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *record = settled_record(guest);
    return record ? rf_owner_check(guest->asked->name, err) : 0;
}

int rf_sharing_check_published(const struct rf_node_guest *guest, rf_error **err)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name;
    rf_autofree char *shared = rf_location_shared(guest->node->root, name);
    if (cluster && shared && rf_sharing_is_hosted(cluster, name) &&
        !same(rf_cluster_entry(cluster, name).pool, shared) && !is_changing(guest))
        return rf_fail(err, RF_FAILED,
                       "the cluster has not recorded that %s is in this pool; run 'richtfest cluster sync'", name);
    rf_autojson json_t *record = settled_record(guest);
    rf_autojson json_t *wanted = record && shared ? rf_owner_describe(guest, shared) : NULL;
    const json_t *listed = json_object_get(record, "images");
    if (record && (!listed || (wanted && !json_equal(listed, json_object_get(wanted, "images")))))
        return rf_fail(err, RF_FAILED, "no owner record lists the disks of %s; run 'richtfest apply --node'",
                       guest->asked->name);
    return 0;
}

int rf_sharing_check_drives(const struct rf_node_guest *guest, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    rf_autofree char *iso = rf_node_installer_path(model, name); /* a failover ejects it */
    if (!model->cluster || !rf_sharing_is_hosted(model->cluster, name) || has(model->cluster, name, "ha") ||
        is_changing(guest) || !rf_node_has_images(model, name) ||
        !rf_definition_has_uuid(model->libvirt, name, guest->uuid))
        return 0;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    return rf_migration_check_drives(model->libvirt, name, &disks, iso, err);
}

/* The definition comes first, because the disks make the guest count as complete. */
int rf_sharing_take(rf_libvirt *libvirt, const char *pool, const char *name, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_owner_lock(name, &lock, err) < 0 || rf_pool_require("", pool, err) < 0 ||
        rf_definition_restore(libvirt, "", name, err) < 0)
        return -1;
    return rf_owner_attach(pool, name, RF_ATTACH_SEIZE, err);
}

/* Without current disks in the pool, it stays lost until it is restored. */
static int take_lost(const struct rf_node_guest *guest, const char *pool, rf_runner *runner, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autolock struct rf_lock claim = {0};
    if (rf_guest_claim_try(guest->node, name, RF_OP_FAILOVER, &claim, NULL) <= 0)
        return 0;
    rf_autojson json_t *record = rf_owner_load_complete(pool, name, NULL);
    rf_autojson json_t *unfinished = rf_claim_interrupted(guest->node, name);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || !record || !rf_sharing_is_hosted(cluster, name) || !has(cluster, name, "lost") ||
        !rf_cluster_confirmed(cluster) || rf_image_reachable(disks.items[0].image) ||
        (unfinished && !rf_operation_shared(unfinished)))
        return cluster ? 0 : -1;
    if (rf_sharing_take(guest->node->libvirt, pool, name, err) < 0)
        return -1;
    return rf_cluster_report_found(cluster, runner, name, err);
}

/* An unavailable pool has its own alert. */
static int follow_hosted(const struct rf_node_guest *guest, rf_runner *runner, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name, *pool = rf_cluster_entry(model->cluster, name).pool;
    rf_autofree char *mover = rf_claim_holder(model, name, RF_OP_MOVE);
    if (!rf_sharing_is_hosted(model->cluster, name) || mover || !rf_location_available(model->root, name))
        return 0;
    return pool && has(model->cluster, name, "lost") ? take_lost(guest, pool, runner, err)
                                                     : publish(guest, runner, false, err);
}

/* Another node took the guest over and deleted it, which placed it here again before this node had let go of it. */
static bool was_deleted_elsewhere(const rf_node_model *model, const rf_cluster *cluster, const char *name)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    rf_autofree char *pool = rf_location_shared(model->root, name);
    if (!pool || rf_cluster_entry(cluster, name).pool || !rf_cluster_confirmed(cluster))
        return false;
    rf_autojson json_t *record = rf_owner_load(pool, name, NULL);
    return record && !json_object_get(record, "images") && rf_owner_may_be_other(pool, name) &&
           !rf_image_reachable(disks.items[0].image);
}

/* The placement of a guest that Pacemaker has started here lags behind. After a failover to a copy, replication puts
 * the disks aside. */
static int release_if_taken(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autocluster rf_cluster *cluster = rf_owner_lock(name, &lock, err) < 0 ? NULL : rf_cluster_load("", err);
    if (!cluster || (rf_sharing_is_hosted(cluster, name) && !was_deleted_elsewhere(model, cluster, name)) ||
        has(cluster, name, "move") || has(cluster, name, "stale") ||
        (has(cluster, name, "ha") && rf_owner_is_self(name, NULL) != 0))
        return cluster ? 0 : -1;
    if (rf_domain_kill(model->libvirt, name, err) < 0 || rf_move_journal_discard(model, name, err) < 0 ||
        rf_owner_release(model->libvirt, name, err) < 0)
        return rf_wrap(err, "%s has left this node, but cannot be removed here", name);
    return 0;
}

int rf_sharing_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autofree char *pattern = rf_record_path(rf_record(model->root, RF_REC_BINDING, "*"));
    RF_CLEANUP(globfree) glob_t bound = {0};
    int result = 0;
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    glob(pattern, 0, NULL, &bound);
    for (size_t i = 0; i < bound.gl_pathc; i++) {
        char *file = strrchr(bound.gl_pathv[i], '/') + 1;
        result |= release_if_taken(model, strsep(&file, "."), result ? NULL : err);
    }
    for (size_t i = 0; i < model->guests_count; i++)
        result |= follow_hosted(&model->guests[i], env->runner, result ? NULL : err);
    return result;
}

static int step_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    if (rf_sharing_require_together(guest, err) < 0 || publish(guest, env->runner, false, err) < 0)
        return -1;
    rf_autofree char *pool = rf_location_shared(guest->node->root, guest->asked->name);
    rf_autojson json_t *record = pool ? rf_owner_load_complete(pool, guest->asked->name, NULL) : json_object();
    rf_autoerror rf_error *local = NULL;
    rf_autofree char *why = rf_sharing_check_pool(guest, &local) < 0 ? rf_error_text(local) : NULL;
    if (why)
        rf_step_note(env, "warning: no member can take over this guest: %s", why);
    if (!record)
        rf_step_note(env, "warning: no member can take over %s yet; the next 'richtfest cluster sync' tries again",
                     guest->asked->name);
    return 0;
}

const struct rf_step_ops rf_step_share = {.name = "share", .apply = step_apply};
