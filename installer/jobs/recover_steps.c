/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/recover_steps.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/run/session.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/job.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/kept.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/operations/failover.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/guest_import.h"
#include "postinstall/operations/pool_move.h"
#include "postinstall/operations/power.h"
#include "postinstall/operations/restore.h"
#include "postinstall/recovery/candidate.h"
#include "postinstall/replication/stages.h"

#include <string.h>

enum { CHECK_SECONDS = 300, REMOTE_SECONDS = 24 * 3600, SHUTDOWN_SECONDS = 300, REPLACED_SHUTDOWN_SECONDS = 30 };

/* How the chosen data becomes the guest's disks. */
enum way { BY_START, BY_FAILOVER, BY_RESTORE, BY_ADOPTION, BY_MEMBER };

static json_t *candidate_of(const json_t *choice)
{
    return json_object_get(choice, "candidate");
}

/* The backup that is read, or NULL. */
static const json_t *backup_of(const json_t *choice)
{
    return rf_candidate_is_backup(candidate_of(choice)) ? candidate_of(choice) : json_object_get(choice, "backup");
}

static const char *holder_of(const json_t *choice)
{
    return rf_json_string(candidate_of(choice), "node");
}

static enum way way_of(const struct rf_node_guest *guest, const json_t *choice)
{
    const enum rf_data_kind kind = rf_candidate_kind(candidate_of(choice));
    if (holder_of(choice) && !rf_same(holder_of(choice), guest->node->profile->node.id))
        return BY_MEMBER;
    if (backup_of(choice))
        return BY_RESTORE;
    return kind == RF_DATA_PRESENT                          ? BY_START
           : kind == RF_DATA_COPY || kind == RF_DATA_SHARED ? BY_FAILOVER
                                                            : BY_ADOPTION;
}

static struct rf_failover_options failover_options(const struct rf_recovery *recovery)
{
    return (struct rf_failover_options){.source_is_off = true, .discard_newer = true, .answers = recovery->answers};
}

/* Each step has a function that returns its sentence, or NULL if the choice does not need it. */

static char *confirm_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const rf_cluster *cluster = guest->node->cluster;
    (void)choice;
    if (!cluster || rf_cluster_confirmed(cluster))
        return NULL;
    return rf_strdup("Confirm that none of this node's guests has failed over since this node was last in contact");
}

static int confirm(struct rf_recovery *recovery, rf_error **err)
{
    return rf_cluster_confirm(recovery->node.model->root, err);
}

/* A clean shutdown matters less for disks that are replaced, and a ruined system often ignores the power button. */
static unsigned shutdown_seconds(const json_t *choice)
{
    return rf_candidate_kind(candidate_of(choice)) == RF_DATA_PRESENT ? SHUTDOWN_SECONDS : REPLACED_SHUTDOWN_SECONDS;
}

static char *power_off_text(const struct rf_node_guest *guest, const json_t *choice)
{
    if (!rf_guest_is_local(guest) || !rf_domain_process(guest->asked->name))
        return NULL;
    return rf_format("Shut %s down, and cut its power after at most %u s", guest->asked->name,
                     shutdown_seconds(choice));
}

static int power_off(struct rf_recovery *recovery, rf_error **err)
{
    return rf_guest_force_off(recovery->env, recovery->guest, shutdown_seconds(recovery->choice), err);
}

static bool has_any_disk(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    bool any = false;
    for (size_t i = 0; i < disks.count && rf_guest_is_local(guest); i++)
        any |= rf_exists(disks.items[i].path);
    return any;
}

static void note_kept(struct rf_step_env *env, const char *kept)
{
    struct rf_image_name image;
    const bool named = kept && rf_image_name_parse(kept, &image) && image.kept;
    if (kept)
        rf_step_note(env, "the previous disks are kept as %s; 'richtfest guest delete %s --kept %s' deletes them", kept,
                     named ? image.guest : "GUEST", named ? image.stem + strlen(image.guest) + 1 : "before-TIME");
}

static char *release_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const enum way way = way_of(guest, choice);
    if (!rf_guest_is_local(guest) || (way != BY_MEMBER && way != BY_FAILOVER))
        return NULL;
    if (has_any_disk(guest))
        return rf_format("Keep the present disks of %s under another name", guest->asked->name);
    return rf_guest_placement(guest) == RF_GUEST_LOST
               ? NULL
               : rf_format("Record that %s has no disks on this node", guest->asked->name);
}

/* The cluster comes first: it may refuse, and it undoes the mark as long as the disks are here. */
static int release(struct rf_recovery *recovery, rf_error **err)
{
    const rf_cluster *cluster = recovery->node.model->cluster;
    rf_autojson json_t *patch = json_pack("{s:{s:{s:b}}}", "guests", recovery->name, "lost", true);
    rf_autojson json_t *expect =
        json_pack("{s:{s:{s:s,s:n}}}", "guests", recovery->name, "node", cluster->self->id, "move");
    rf_autofree char *kept = NULL;
    const bool recorded = rf_cluster_entry(cluster, recovery->name).recorded;
    /* Putting nothing aside would still withdraw the owner record, which lists the chosen disks. */
    const bool clears =
        rf_candidate_kind(candidate_of(recovery->choice)) != RF_DATA_SHARED || has_any_disk(recovery->guest);
    if ((recorded && rf_cluster_update(cluster, recovery->env->runner,
                                       &(struct rf_cluster_update){.patch = patch, .expect = expect}, err) < 0) ||
        (clears && rf_guest_put_disk_away(recovery->guest, NULL, &kept, err) < 0))
        return -1;
    note_kept(recovery->env, kept);
    return 0;
}

static char *take_over_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const enum way way = way_of(guest, choice);
    if (rf_guest_is_local(guest) || (way != BY_RESTORE && way != BY_ADOPTION))
        return NULL;
    return rf_format("Take %s over from %s", guest->asked->name, guest->host);
}

static int take_over(struct rf_recovery *recovery, rf_error **err)
{
    const struct rf_failover_options options = failover_options(recovery);
    return rf_failover_place(recovery->guest, recovery->env, &options, err);
}

static char *member_text(const struct rf_node_guest *guest, const json_t *choice)
{
    rf_autofree char *data = rf_candidate_text(candidate_of(choice), guest->asked->name);
    return way_of(guest, choice) == BY_MEMBER
               ? rf_format("Start %s on %s from %s", guest->asked->name, holder_of(choice), data)
               : NULL;
}

static int ask_member(const struct rf_recovery *recovery, const json_t *choice, bool check, rf_error **err)
{
    const rf_cluster *cluster = recovery->node.model->cluster;
    const struct rf_cluster_member *member = rf_cluster_member(cluster, holder_of(choice));
    rf_autojson json_t *args = json_pack("{s:O,s:b}", "choice", choice, "check", check);
    const struct rf_rpc_call call = {RF_RECOVER_VERB, args, check ? CHECK_SECONDS : REMOTE_SECONDS};
    if (!member || rf_json_true(candidate_of(choice), "old_release"))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s runs a release without 'guest recover'; upgrade it, or use 'richtfest guest failover' or "
                       "'guest import' there",
                       holder_of(choice));
    return rf_rpc(cluster, recovery->env->runner, member, &call, NULL, err) < 0 ? rf_wrap(err, "on %s", member->id) : 0;
}

static int run_on_member(struct rf_recovery *recovery, rf_error **err)
{
    return ask_member(recovery, recovery->choice, false, err);
}

static char *failover_text(const struct rf_node_guest *guest, const json_t *choice)
{
    rf_autofree char *data = rf_candidate_text(candidate_of(choice), guest->asked->name);
    return way_of(guest, choice) == BY_FAILOVER ? rf_format("Start %s on this node from %s", guest->asked->name, data)
                                                : NULL;
}

static int fail_over(struct rf_recovery *recovery, rf_error **err)
{
    const struct rf_failover_options options = failover_options(recovery);
    rf_autojson json_t *point = rf_failover(recovery->guest, recovery->env, &options, err);
    return point ? 0 : -1;
}

/* The survivor of a cluster may lack the pools of the node that was lost. */
static const char *download_pool(const struct rf_node_guest *guest, const json_t *choice)
{
    rf_autojson json_t *pools = rf_restore_pools(guest, backup_of(choice), NULL);
    const char *pool = rf_json_string(choice, "pool");
    for (size_t i = 0; !pool && i < json_array_size(pools); i++) {
        const char *usual = json_string_value(json_array_get(pools, i));
        if (!rf_same(usual, RF_MAIN_POOL) && !rf_profile_pool(guest->node->profile, usual))
            pool = RF_MAIN_POOL;
    }
    return pool;
}

/* The pools that the download writes to. */
static json_t *download_pools(const struct rf_node_guest *guest, const json_t *choice)
{
    rf_autojson json_t *pools = rf_restore_pools(guest, backup_of(choice), download_pool(guest, choice));
    json_t *used = json_array();
    for (size_t i = 0; i < json_array_size(pools); i++)
        if (!rf_candidate_disk(candidate_of(choice), i) &&
            !rf_json_contains(used, json_string_value(json_array_get(pools, i))))
            json_array_append(used, json_array_get(pools, i));
    return used;
}

static void append_kept(char **text, const struct rf_node_guest *guest, const json_t *choice)
{
    if (has_any_disk(guest) && !rf_json_is(candidate_of(choice), "kind", "present"))
        rf_append(text, ", and keep the present disks under another name");
}

static char *restore_text(const struct rf_node_guest *guest, const json_t *choice)
{
    if (way_of(guest, choice) != BY_RESTORE)
        return NULL;
    const json_t *candidate = candidate_of(choice);
    rf_autojson json_t *used = download_pools(guest, choice);
    rf_autofree char *backup = rf_candidate_text(backup_of(choice), guest->asked->name),
                     *missing = rf_candidate_missing(candidate);
    rf_autofree char *where = rf_json_join(used, " and "), *data = rf_candidate_text(candidate, guest->asked->name);
    char *text =
        candidate == backup_of(choice) ? rf_format("Restore %s to pool %s", backup, where)
        : missing ? rf_format("Use %s in place, and restore disk %s from %s to pool %s", data, missing, backup, where)
                  : rf_format("Use %s in place, with the passwords and firmware state of %s", data, backup);
    append_kept(&text, guest, choice);
    return text;
}

static int restore_job(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                       rf_error **err)
{
    json_t *choice = (json_t *)data;
    const struct rf_restore_request request = {rf_json_string(backup_of(choice), "snapshot"),
                                               RF_RESTORE_COMPLETE,
                                               true,
                                               rf_recovery_lock,
                                               download_pool(guest, choice),
                                               json_object_get(candidate_of(choice), "disks"),
                                               choice};
    if ((rf_candidate_kind(backup_of(choice)) == RF_DATA_OFFSITE && rf_offsite_use(backup, err) < 0) ||
        rf_guest_restore(backup, guest, &request, details, err) < 0)
        return -1;
    note_kept(backup->env, rf_json_string(details, "kept"));
    return 0;
}

static int restore(struct rf_recovery *recovery, rf_error **err)
{
    struct rf_step_env env = *recovery->env; /* the job's own plan changes it */
    rf_autobackup struct rf_backup backup = {.env = &env, .model = recovery->node.model};
    return rf_job_run(&backup, (struct rf_job){RF_JOB_RESTORE, recovery->guest}, restore_job, recovery->choice, err);
}

static char *adopt_text(const struct rf_node_guest *guest, const json_t *choice)
{
    rf_autofree char *data = rf_candidate_text(candidate_of(choice), guest->asked->name);
    char *text = way_of(guest, choice) == BY_ADOPTION ? rf_format("Use %s in place", data) : NULL;
    if (text)
        append_kept(&text, guest, choice);
    return text;
}

static int adopt(struct rf_recovery *recovery, rf_error **err)
{
    json_t *images = json_object_get(candidate_of(recovery->choice), "disks");
    rf_autofree char *kept = NULL;
    const int result = rf_guest_adopt(recovery->env->runner, recovery->guest, images, recovery->choice, &kept, err);
    note_kept(recovery->env, kept);
    return result;
}

static char *move_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const char *pool = rf_json_string(choice, "pool");
    return pool ? rf_format("Move the disks of %s to pool %s", guest->asked->name, pool) : NULL;
}

/* While it is off, it keeps its snapshots, and cannot run into a full pool again. */
static char *move_first_text(const struct rf_node_guest *guest, const json_t *choice)
{
    return way_of(guest, choice) == BY_START ? move_text(guest, choice) : NULL;
}

static char *move_later_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const enum way way = way_of(guest, choice);
    return way == BY_START || way == BY_MEMBER || rf_candidate_is_backup(candidate_of(choice))
               ? NULL
               : move_text(guest, choice);
}

/* A move's journal counts as interrupted unless the claim of a move is held. */
static int move(struct rf_recovery *recovery, rf_error **err)
{
    const rf_node_model *model = recovery->node.model;
    const struct rf_move_request request = {recovery->name, .allow_offline = true,
                                            .pool = rf_json_string(recovery->choice, "pool")};
    rf_lock_release(&recovery->claim);
    if (rf_guest_claim(model, recovery->name, RF_OP_MOVE, &recovery->claim, err) < 0 ||
        rf_pool_move(model, recovery->env, &request, &(struct rf_move_options){.node_lock = &recovery->alone}, err) < 0)
        return -1;
    rf_lock_release(&recovery->claim);
    return rf_guest_claim(model, recovery->name, RF_OP_RECOVER, &recovery->claim, err);
}

static char *start_text(const struct rf_node_guest *guest, const json_t *choice)
{
    const enum way way = way_of(guest, choice);
    if (way == BY_MEMBER || way == BY_FAILOVER)
        return NULL;
    return rf_format(way == BY_START ? "Start %s on its present disks" : "Start %s", guest->asked->name);
}

/* Only now that the guest is off can all of its images' tables be checked. */
static int start(struct rf_recovery *recovery, rf_error **err)
{
    const rf_node_model *model = recovery->node.model;
    const bool present = way_of(recovery->guest, recovery->choice) == BY_START;
    if (present && rf_damage_check(model, recovery->env->runner, recovery->name, err) < 0)
        return rf_wrap(err, "%s stays off; repeat the command to choose other data", recovery->name);
    if ((model->cluster && rf_cluster_report_restored(model->cluster, recovery->env->runner, err) < 0) ||
        rf_recovery_reopen(recovery, err) < 0 || rf_guest_start(recovery->env, recovery->guest, err) < 0)
        return rf_wrap(err, "%s has its disks, but is not ready; 'richtfest apply --node' tries again", recovery->name);
    return 0;
}

static const struct step {
    const char *id, *title;
    char *(*text)(const struct rf_node_guest *guest, const json_t *choice);
    int (*run)(struct rf_recovery *recovery, rf_error **err);
    bool unlocked; /* it may take hours, and runs without the node lock */
} steps[] = {
    {"recover/confirm", "Confirm the placement", confirm_text, confirm, false},
    {"recover/power-off", "Power GUEST off", power_off_text, power_off, true},
    {"recover/release", "Put the disks of GUEST aside", release_text, release, false},
    {"recover/take-over", "Take GUEST over", take_over_text, take_over, false},
    {"recover/member", "Start GUEST on the node that has its data", member_text, run_on_member, true},
    {"recover/failover", "Fail GUEST over", failover_text, fail_over, false},
    {"recover/restore", "Restore GUEST", restore_text, restore, true},
    {"recover/adopt", "Attach the disks of GUEST", adopt_text, adopt, false},
    {"recover/move", "Move the disks of GUEST", move_first_text, move, false},
    {"recover/start", "Start GUEST", start_text, start, false},
    {"recover/move", "Move the disks of GUEST", move_later_text, move, false},
};

json_t *rf_recovery_describe(const struct rf_recovery *recovery, const json_t *choice)
{
    json_t *texts = json_array();
    for (size_t i = 0; i < RF_COUNT(steps); i++) {
        rf_autofree char *text = steps[i].text(recovery->guest, choice);
        if (text)
            json_array_append_new(texts, json_string(text));
    }
    return texts;
}

/* A full pool in which the guest would run, or NULL. A download checks its own space. The caller frees it. */
static char *full_destination(const struct rf_node_guest *guest, const json_t *choice)
{
    const char *pool = rf_json_string(choice, "pool");
    if (!pool && rf_candidate_kind(candidate_of(choice)) == RF_DATA_COPY)
        pool = RF_MAIN_POOL;
    if (pool)
        return rf_pool_is_full(guest->node, pool) ? rf_strdup(pool) : NULL;
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        const char *path = rf_candidate_disk(candidate_of(choice), i);
        rf_autofree char *own = path && !rf_starts_with(path, "/dev/") ? rf_pool_of_path(path) : NULL;
        if (own && rf_pool_is_full(guest->node, own))
            return RF_STEAL(own);
    }
    return NULL;
}

/* What the node checks on which the guest is to run. */
static int check_target(const struct rf_recovery *recovery, const json_t *choice, rf_error **err)
{
    const struct rf_node_guest *guest = recovery->guest;
    const char *pool = rf_json_string(choice, "pool");
    struct rf_failover_options options = failover_options(recovery);
    options.planned = true;
    options.move_target = RF_PEER_NOTHING; /* the failover itself asks that node */
    if (pool && rf_guest_require_pool(guest, pool, err) < 0)
        return rf_wrap(err, "cannot put %s into pool %s", recovery->name, pool);
    rf_autofree char *full = full_destination(guest, choice);
    if (full)
        return rf_fail(err, RF_BAD_MACHINE,
                       "pool %s is full, so %s would pause; free up space there, or select another pool with --pool",
                       full, recovery->name);
    if (rf_guest_is_local(guest) && way_of(guest, choice) != BY_FAILOVER)
        return 0;
    if (rf_failover_check(guest, NULL, &options, err) < 0)
        return -1;
    return rf_domain_process(recovery->name) ? 0 : rf_failover_check_memory(guest, recovery->promised, err);
}

int rf_recovery_check(const struct rf_recovery *recovery, const json_t *choice, rf_error **err)
{
    const struct rf_node_guest *guest = recovery->guest;
    const enum way way = way_of(guest, choice);
    if (way != BY_START && rf_guest_is_local(guest)) {
        if (rf_require(guest->node, recovery->name, RF_DO_DISPLACE, err) < 0)
            return -1;
        if (rf_domain_suspended(guest->node->libvirt, recovery->name))
            return rf_fail(err, RF_BAD_MACHINE,
                           "%s is suspended to disk, and its saved memory would not be kept; start it first",
                           recovery->name);
    }
    return way == BY_MEMBER ? ask_member(recovery, choice, true, err) : check_target(recovery, choice, err);
}

/* Only the backup's whole size is known, so a part of it needs just some room. The download checks again. */
int rf_recovery_check_space(const struct rf_recovery *recovery, const json_t *choice, rf_error **err)
{
    const struct rf_node_guest *guest = recovery->guest;
    if (way_of(guest, choice) != BY_RESTORE)
        return 0;
    rf_autojson json_t *pools = download_pools(guest, choice);
    const bool whole = json_array_size(pools) == 1 && rf_candidate_is_backup(candidate_of(choice));
    const uint64_t needed = whole ? (uint64_t)rf_json_integer(backup_of(choice), "size", 1) : 1;
    for (size_t i = 0; i < json_array_size(pools); i++) {
        const char *pool = json_string_value(json_array_get(pools, i));
        if (rf_pool_require(guest->node->root, pool, err) < 0)
            return rf_wrap(err, "cannot restore %s (--pool selects another pool)", recovery->name);
        if (rf_pool_room_left(guest->node, pool) < needed)
            return rf_fail(err, RF_BAD_MACHINE,
                           "pool %s has no room for the backup beside its reserve; free up space there, or select "
                           "another with --pool",
                           pool);
    }
    return 0;
}

struct run {
    struct rf_recovery *recovery;
    const struct step *todo[RF_COUNT(steps)];
    size_t next;
    rf_error *failure; /* without the step's title */
};

static int run_next(void *job, struct rf_step_env *env, rf_error **err)
{
    struct run *run = job;
    struct rf_recovery *recovery = run->recovery;
    const struct step *step = run->todo[run->next++];
    struct rf_step_env *outer = recovery->env;
    recovery->env = env;
    if ((step->unlocked || rf_recovery_lock(&recovery->alone, &run->failure) == 0) &&
        rf_recovery_reopen(recovery, &run->failure) == 0)
        step->run(recovery, &run->failure);
    recovery->env = outer;
    rf_lock_release(&recovery->alone);
    return run->failure ? rf_fail_as(err, rf_error_code(run->failure), run->failure) : 0;
}

/* They follow what has changed: the routes, later changes of the profile, and the domain's members. */
void rf_recovery_follow(const struct rf_recovery *recovery, const json_t *choice)
{
    rf_runner *runner = recovery->env->runner;
    const enum rf_data_kind kind = rf_candidate_kind(candidate_of(choice));
    if (recovery->answers)
        rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
    if (kind != RF_DATA_COPY && kind != RF_DATA_SHARED) /* present disks may be from an interrupted recovery */
        rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", "richtfest-apply.service"), NULL);
}

static int report_failure(const struct rf_recovery *recovery, const rf_error *cause, rf_error **err)
{
    const rf_node_model *model = recovery->guest ? recovery->guest->node : NULL;
    const char *name = recovery->name;
    rf_autojson json_t *record = rf_operation_load("", name);
    rf_autofree char *text = rf_error_text(cause);
    if (!model || record || rf_domain_process(name) || way_of(recovery->guest, recovery->choice) == BY_START ||
        !rf_guest_is_local(recovery->guest) || !rf_node_has_images(model, name))
        return rf_fail(err, RF_FAILED, "%s", text);
    return rf_fail(err, RF_FAILED,
                   "%s; %s is off, and 'richtfest guest start %s' starts it on the disks that it has now", text, name,
                   name);
}

int rf_recovery_run(struct rf_recovery *recovery, json_t *choice, rf_error **err)
{
    struct rf_stage stages[RF_COUNT(steps) + 1] = {0};
    struct run run = {.recovery = recovery};

    rf_autofree char *kill_at = rf_session_kill_at();
    if (rf_recovery_reopen(recovery, err) < 0) /* the recovery of another guest may have confirmed the placement */
        return -1;
    recovery->choice = choice;
    for (size_t i = 0, count = 0; i < RF_COUNT(steps); i++) {
        rf_autofree char *text = steps[i].text(recovery->guest, choice);
        if (!text)
            continue;
        stages[count] = (struct rf_stage){steps[i].id, steps[i].title, run_next};
        run.todo[count++] = &steps[i];
    }
    rf_autoerror rf_error *error = NULL;
    const int result = rf_stages_run(stages, &run, recovery->name, recovery->env, kill_at, &error);
    rf_autoerror rf_error *failure = run.failure;
    rf_lock_release(&recovery->claim);
    return result < 0 ? report_failure(recovery, failure ?: error, err) : 0;
}

int rf_recovery_serve(const json_t *args, rf_runner *runner, rf_error **err)
{
    json_t *choice = json_object_get(args, "choice");
    const bool check = rf_json_true(args, "check");
    rf_autojson json_t *answers = NULL;
    if (rf_recovery_sync(runner, &answers, err) < 0)
        return -1;
    rf_autorecovery struct rf_recovery recovery = {&(struct rf_step_env){.runner = runner}, .answers = answers};
    if (rf_recovery_open(&recovery, rf_json_field(choice, "guest"), !check, err) < 0)
        return -1;
    if (way_of(recovery.guest, choice) == BY_MEMBER || !answers)
        return rf_fail(err, RF_USAGE, "that data is not on this node");
    if (check)
        return check_target(&recovery, choice, err);
    const int result = rf_recovery_run(&recovery, choice, err);
    rf_recovery_follow(&recovery, choice);
    return result;
}
