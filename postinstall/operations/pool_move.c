/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/pool_move.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/libvirt/storage/relocate.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/location.h"
#include "postinstall/model/move_journal.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/record.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/operations/image_copy.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"
#include "postinstall/storage/image_lock.h"

#include <string.h>

struct job {
    const struct rf_node_guest *guest;
    const char *root, *name;
    const struct rf_move_request *request; /* NULL during a recovery */
    bool (*cancelled)(void);
    bool live, restart;
    json_t *journal;
    char *from, *to, *half; /* the images of the journal's disk */
    struct rf_image_locks locks;
};

static void forget_disk(struct job *job)
{
    rf_image_unlock_all(&job->locks);
    json_decref(RF_STEAL(job->journal));
    free(RF_STEAL(job->from));
    free(RF_STEAL(job->to));
    free(RF_STEAL(job->half));
}

static struct job job_of(const struct rf_node_guest *guest)
{
    return (struct job){.guest = guest, .root = guest->node->root, .name = guest->asked->name};
}

static size_t disk_of(const struct job *job)
{
    return (size_t)rf_json_integer(job->journal, "disk", 0);
}

static bool flag(const struct job *job, const char *key)
{
    return rf_json_true(job->journal, key);
}

/* Takes `journal` over. */
static void select_disk(struct job *job, json_t *journal)
{
    forget_disk(job);
    job->journal = journal;
    job->from = rf_pool_image(job->root, rf_json_string(journal, "from"), job->name, disk_of(job));
    job->to = rf_pool_image(job->root, rf_json_string(journal, "to"), job->name, disk_of(job));
    rf_autofree char *hidden = rf_node_new_image_path(job->guest->node, job->name, disk_of(job));
    job->half = rf_path_in_directory_of(hidden, job->to);
}

static struct rf_mirror mirror_of(const struct job *job)
{
    return (struct rf_mirror){job->guest->node->libvirt,
                              job->name,
                              job->from,
                              job->to,
                              job->request ? job->request->bandwidth : 0,
                              job->cancelled};
}

static int save_journal(const struct job *job, rf_error **err)
{
    return rf_record_save(rf_record(job->root, RF_REC_POOL_MOVE, job->name), job->journal, err);
}

/* Writing a definition replaces its snapshot metadata, so the journal has the only safe copy meanwhile. */
static int redefine(struct job *job, rf_error **err)
{
    rf_libvirt *libvirt = job->guest->node->libvirt;
    rf_autojson json_t *pools = rf_disk_pools(job->guest->node, job->name);
    if (!json_object_get(job->journal, "definition")) {
        rf_autojson json_t *definition = rf_definition_read(libvirt, job->name, err);
        if (!definition)
            return -1;
        if (!rf_definition_relocate(definition, job->name, pools, NULL))
            return 0;
        json_object_set(job->journal, "definition", definition);
        if (save_journal(job, err) < 0)
            return -1;
    }
    return rf_definition_write(libvirt, json_object_get(job->journal, "definition"), err);
}

static int resume(const struct job *job, rf_error **err)
{
    struct rf_domain_status status;
    if (!flag(job, "pausing"))
        return 0;
    if (rf_domain_status(job->guest->node->libvirt, job->name, &status, err) < 0)
        return -1;
    return status.active ? rf_domain_resume(job->guest->node->libvirt, job->name, err) : 0;
}

static int record(struct job *job, rf_error **err)
{
    if (!rf_exists(job->to))
        return rf_fail(err, RF_FAILED, "the new disk %s is missing; the former one, %s, is kept", job->to, job->from);
    rf_image_identity_record(job->to, true);
    if (rf_location_set(job->root, job->name, disk_of(job), rf_json_string(job->journal, "to"), err) < 0)
        return -1;
    return resume(job, err);
}

/* Since this node was removed, the name may be another node's disk. A file of its own stays as an orphan instead. */
static int remove_own(const struct job *job, const char *image, rf_error **err)
{
    rf_autofree char *pool = rf_pool_of_path(image);
    return !rf_image_on_volume(image) && rf_owner_may_be_other(pool, job->name) ? 0 : rf_image_remove(image, err);
}

static int clean(struct job *job, rf_error **err)
{
    rf_libvirt *libvirt = job->guest->node->libvirt;
    if ((flag(job, "live") && rf_domain_drop_snapshots(libvirt, job->name, err) < 0) || redefine(job, err) < 0 ||
        rf_domain_set_autostart(libvirt, job->name, rf_domain_autostart(job->guest), err) < 0)
        return -1;
    rf_image_unlock_all(&job->locks);
    if (remove_own(job, job->from, err) < 0)
        return -1;
    rf_image_identity_forget(job->from);
    rf_pool_refresh(job->guest->node);
    return rf_move_journal_remove(job->root, job->name, err);
}

static int undo(struct job *job, rf_error **err)
{
    if (resume(job, err) < 0 || rf_image_remove(job->half, err) < 0)
        return -1;
    if (rf_exists(job->from) && remove_own(job, job->to, err) < 0)
        return -1;
    return rf_move_journal_remove(job->root, job->name, err);
}

/* A target that has failed leaves an orphan there, and must not keep the guest off. */
static int resolve(struct job *job, rf_error **err)
{
    const struct rf_mirror mirror = mirror_of(job);
    rf_autofree char *recorded = rf_location_of(job->root, job->name, disk_of(job));
    const int pivoted = rf_mirror_end(&mirror, err);
    if (pivoted < 0)
        return -1;
    if (pivoted || strcmp(recorded, rf_json_string(job->journal, "to")) == 0)
        return record(job, err) < 0 ? -1 : clean(job, err);
    if (rf_pool_available(job->root, rf_json_string(job->journal, "to")))
        return undo(job, err);
    return resume(job, err) < 0 ? -1 : rf_move_journal_remove(job->root, job->name, err);
}

static int recover(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    RF_CLEANUP(forget_disk) struct job job = job_of(guest);
    json_t *journal = NULL;
    const int found = rf_move_journal_load(job.root, job.name, &journal, err);
    if (found <= 0)
        return found;
    select_disk(&job, journal);
    if (resolve(&job, err) < 0)
        return rf_wrap(err, "cannot resolve the interrupted move of %s", job.name);
    rf_autofree char *pool = rf_location_of(job.root, job.name, disk_of(&job));
    rf_step_note(env, "resolved the interrupted move of %s: disk %zu is in pool %s", job.name, disk_of(&job) + 1, pool);
    return flag(&job, "restart") && rf_guest_placement(guest) == RF_GUEST_HERE ? rf_step_start.apply(env, guest, err)
                                                                               : 0;
}

static bool moves(const struct job *job, size_t index)
{
    rf_autofree char *pool = rf_location_of(job->root, job->name, index);
    return (!job->request->disk || job->request->disk == index + 1) && strcmp(pool, job->request->pool) != 0;
}

struct stage {
    struct job *job;
    size_t index;
    int (*run)(struct job *job, rf_error **err); /* NULL: the copy */
};

static int copy_live(struct rf_step_env *env, struct job *job, rf_error **err)
{
    const struct rf_mirror mirror = mirror_of(job);
    struct rf_image_size size;
    if (rf_image_size(job->from, &size, err) < 0 || rf_image_allocate(job->to, size.capacity, 0, err) < 0)
        return -1;
    rf_image_identity_forget(job->to);
    return rf_mirror_run(env, &mirror, err);
}

/* All of them, or virsh would revert the others. */
static int lock_disks(struct job *job, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(job->guest);
    for (size_t i = 0; i < rf_guest_disk_count(job->guest); i++)
        if (rf_image_lock(&job->locks, disks.items[i].path, err) < 0)
            return -1;
    return 0;
}

static int copy_offline(struct rf_step_env *env, struct job *job, rf_error **err)
{
    rf_libvirt *libvirt = job->guest->node->libvirt;
    if (rf_domain_paused_by_disk(libvirt, job->name)) {
        rf_step_note(env, "powering %s off, because it cannot shut down while its writes fail", job->name);
        if (rf_domain_kill(libvirt, job->name, err) < 0)
            return -1;
    }
    const int off = rf_domain_shut_down(libvirt, job->name, RF_RETIRE_SECONDS, err);
    if (off == 0)
        return rf_fail(err, RF_FAILED, "%s did not shut down within %d minutes; shut it down yourself and try again",
                       job->name, RF_RETIRE_SECONDS / 60);
    if (off < 0 || lock_disks(job, err) < 0 ||
        rf_image_copy_bytes(env, job->from, job->half, job->request->bandwidth, job->cancelled, err) < 0)
        return -1;
    return rf_disk_place(job->half, job->to, err);
}

static int copy(struct rf_step_env *env, struct job *job, size_t index, rf_error **err)
{
    rf_autofree char *from = rf_location_of(job->root, job->name, index);
    select_disk(job, json_pack("{s:i,s:i,s:s,s:s,s:b,s:b}", "format", RF_MOVE_JOURNAL_FORMAT, "disk", (int)index,
                               "from", from, "to", job->request->pool, "live", job->live, "restart", job->restart));
    if (save_journal(job, err) < 0)
        return -1;
    return (job->live ? copy_live : copy_offline)(env, job, err);
}

/* The guest stays paused until the record names the new image, so that no crash loses a write. */
static int switch_over(struct job *job, rf_error **err)
{
    const struct rf_mirror mirror = mirror_of(job);
    rf_autofree char *directory = rf_path_in_directory_of("/", job->to);
    if (rf_pool_require_listed(job->root, job->request->pool, err) < 0 || rf_directory_flush(directory, err) < 0 ||
        rf_owner_withdraw(job->name, err) < 0)
        return -1;
    if (!job->live)
        return 0;
    struct rf_domain_status status;
    if (rf_domain_status(mirror.libvirt, job->name, &status, err) < 0)
        return -1;
    /* An admin's pause lasts, but one for a full pool ends with the move. */
    json_object_set_new(job->journal, "pausing",
                        json_boolean(status.running || rf_domain_paused_by_disk(mirror.libvirt, job->name)));
    return save_journal(job, err) < 0 ? -1 : rf_mirror_pivot(&mirror, err);
}

static int run_stage(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct stage *stage = arg;
    return stage->run ? stage->run(stage->job, err) : copy(env, stage->job, stage->index, err);
}

static int run_stages(struct rf_step_env *outer, struct job *job, const char *kill_at, rf_error **err)
{
    static const struct rf_step_ops ops = {"move", NULL, run_stage, NULL};
    static const struct {
        const char *id, *verb, *place;
        int (*run)(struct job *job, rf_error **err);
    } rows[] = {{"copy", "Copy", "to", NULL},
                {"switch", "Switch", "to", switch_over},
                {"record", "Record", "as being in", record},
                {"clean", "Delete the old copy of", "outside", clean}};
    struct stage stages[RF_GUEST_DISKS_MAX][RF_COUNT(rows)];
    struct rf_step_env env = *outer;
    rf_autoplan rf_plan *plan = rf_plan_new();
    for (size_t disk = 0; disk < rf_guest_disk_count(job->guest); disk++)
        for (size_t i = 0; moves(job, disk) && i < RF_COUNT(rows); i++) {
            rf_autofree char *id = rf_format("move/%s-%zu", rows[i].id, disk + 1);
            stages[disk][i] = (struct stage){job, disk, rows[i].run};
            rf_plan_add(plan, &ops, &stages[disk][i], RF_PHASE_NODE, id, "%s disk %zu of %s %s pool %s", rows[i].verb,
                        disk + 1, job->name, rows[i].place, job->request->pool);
        }
    return rf_plan_apply(plan, &env, &(struct rf_apply_options){.phase = RF_PHASE_NODE, .kill_at = kill_at}, NULL, err);
}

static int check_sharing(const struct job *job, rf_error **err)
{
    const struct rf_node_guest *guest = job->guest;
    rf_autojson json_t *target = rf_pool_load(job->root, job->request->pool);
    rf_autofree char *source = rf_location_shared(job->root, job->name);
    if (rf_cluster_entry(guest->node->cluster, job->name).ha)
        return rf_fail(err, RF_FAILED, "it is highly available; apply `ha: false` first");

    if ((source || rf_pool_shared(target)) && job->request->disk && rf_guest_disk_count(guest) > 1)
        return rf_fail(err, RF_FAILED, "a guest in a shared pool needs all its disks there; leave --disk out");

    return 0;
}

static int check_guest(const struct job *job, rf_error **err)
{
    const struct rf_node_guest *guest = job->guest;
    const rf_node_model *model = guest->node;
    if (check_sharing(job, err) < 0 || rf_guest_require_here(guest, err) < 0 ||
        rf_guest_require_pool(guest, job->request->pool, err) < 0)
        return -1;
    if (model->cluster && !rf_cluster_all_support(model->cluster, RF_CLUSTER_LEVEL_2))
        return rf_fail(err, RF_FAILED, "a member runs a Richtfest without pools; upgrade it first");
    if (!rf_guest_settled(guest))
        return rf_fail(err, RF_FAILED, "it is still being provisioned");
    if (job->request->disk > rf_guest_disk_count(guest))
        return rf_fail(err, RF_FAILED, "it has no disk %zu", job->request->disk);
    if (rf_domain_suspended(model->libvirt, job->name))
        return rf_fail(err, RF_FAILED, "it is suspended to disk; start it first");
    return rf_require(model, job->name, RF_DO_POOL_MOVE, err);
}

static int check_space(struct rf_step_env *env, const struct job *job, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    rf_autofree char *first = rf_pool_image(job->root, job->request->pool, job->name, 0);
    uint64_t bytes = 0;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(job->guest);
    for (size_t i = 0; i < rf_guest_disk_count(job->guest); i++) {
        rf_autofree char *to = rf_pool_image(job->root, job->request->pool, job->name, i);
        if (moves(job, i) && rf_exists(to))
            return rf_fail(err, RF_FAILED, "%s exists already; rename or remove it", to);
        bytes += moves(job, i) ? rf_pool_taken_by(disks.items[i].path) : 0;
    }
    return rf_pool_need(env, job->guest->node, first, bytes, &share, err);
}

static int choose_mode(struct rf_step_env *env, struct job *job, rf_error **err)
{
    rf_libvirt *libvirt = job->guest->node->libvirt;
    const struct rf_move_request *request = job->request;
    struct rf_domain_status status;
    rf_autojson json_t *definition = rf_definition_read(libvirt, job->name, err);
    if (!definition || rf_domain_status(libvirt, job->name, &status, err) < 0)
        return -1;
    rf_autofree char *own = rf_definition_snapshots(definition, false),
                     *all = rf_definition_snapshots(definition, true);
    const bool loses = own && !request->drop_snapshots;
    if (status.active && !status.running && !rf_domain_paused_by_disk(libvirt, job->name))
        return rf_fail(err, RF_FAILED, "it is paused; resume it or shut it down first");
    job->live = status.active && !request->offline && !(loses && request->allow_offline);
    job->restart = status.active && !job->live;
    if (job->live && loses)
        return rf_fail(err, RF_FAILED,
                       "a live move would discard its snapshots (%s); keep them with --offline, or confirm with "
                       "--drop-snapshots",
                       own);
    if (job->live && all)
        rf_step_note(env, "these snapshots are discarded when the first disk has moved: %s", all);
    return 0;
}

static bool has_work(const struct job *job)
{
    bool any = false;
    for (size_t i = 0; i < rf_guest_disk_count(job->guest); i++)
        any |= moves(job, i);
    return any;
}

/* Returns 0 if the disks are in that pool already. */
static int admit(struct rf_step_env *env, struct job *job, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    if (check_guest(job, &why) == 0 && !has_work(job))
        return 0;
    if (!why && rf_sharing_require_leader(job->guest->node, job->name, job->request->pool, &why) == 0 &&
        check_space(env, job, &why) == 0 && choose_mode(env, job, &why) == 0 &&
        rf_damage_check_if_suspect(job->guest->node, env->runner, job->name, &why) == 0)
        return 1;
    return rf_fail_from(err, RF_BAD_MACHINE, why, "cannot move %s to pool %s", job->name, job->request->pool);
}

int rf_pool_move(const rf_node_model *model, struct rf_step_env *env, const struct rf_move_request *request,
                 const struct rf_move_options *options, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, request->guest);
    if (!guest)
        return rf_fail(err, RF_BAD_MACHINE, "the node's profile has no guest '%s'", request->guest);
    RF_CLEANUP(forget_disk) struct job job = job_of(guest);
    job.request = request;
    job.cancelled = options->cancelled;
    if (recover(env, guest, err) < 0 || rf_data_disks_forget_removed(guest, err) < 0)
        return -1;
    const int admitted = admit(env, &job, err);
    if (admitted <= 0)
        return admitted < 0 ? -1 : rf_sharing_publish(guest, env->runner, err);
    rf_lock_release(options->node_lock); /* the copy may take a day, and the claim protects the guest */
    if (rf_owner_check(job.name, err) == 0 && run_stages(env, &job, options->kill_at, err) == 0)
        return job.restart && rf_step_start.apply(env, guest, err) < 0 ? -1
                                                                       : rf_sharing_publish(guest, env->runner, err);
    forget_disk(&job);
    if (recover(env, guest, NULL) < 0)
        return rf_wrap(err, "the move of %s is unfinished ('richtfest apply --node' completes or undoes it)", job.name);
    return rf_wrap(err, "cannot move %s to pool %s", job.name, request->pool);
}

static enum rf_probe step_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autofree char *mover = rf_claim_holder(guest->node, guest->asked->name, RF_OP_MOVE);
    (void)env, (void)err;
    return !mover && rf_record_exists(rf_record(guest->node->root, RF_REC_POOL_MOVE, guest->asked->name))
               ? RF_PROBE_TODO
               : RF_PROBE_DONE;
}

static int step_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autolock struct rf_lock claim = {0};
    return rf_guest_claim(guest->node, guest->asked->name, RF_OP_MOVE, &claim, err) < 0 ? -1 : recover(env, guest, err);
}

const struct rf_step_ops rf_step_pool_move = {"pool-move", step_probe, step_apply, NULL};
